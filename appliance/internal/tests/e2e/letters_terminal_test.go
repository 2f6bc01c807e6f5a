package e2e

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// atTerminal runs a command whose standard output is a terminal. It returns what the terminal shows, with plain line ends.
func atTerminal(t *testing.T, cmd *exec.Cmd) (shown, stderr string, code int) {
	t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer screen.Close()
	number, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	if err != nil || unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0) != nil {
		t.Fatal("the terminal does not open", err)
	}
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	text := make(chan []byte, 1)
	go func() {
		all, _ := io.ReadAll(screen) // it ends with an error once the terminal is closed
		text <- all
	}()
	cmd.Stdout = tty
	_, stderr, code = outcomeOf(t, cmd)
	tty.Close()
	return strings.ReplaceAll(string(<-text), "\r\n", "\n"), stderr, code
}

func TestFetchAtATerminalSavesForRead(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	for name, flags := range map[string][]string{"its list of relays": nil, "a URL": {r.URL}, "waiting": {"--wait", "5"}} {
		t.Run(name, func(t *testing.T) {
			bob := newPenPal(t).at(t, r.URL)
			texts := bob.getsBacklog(t, r, "mail", 5, 0)
			piped := bob.must(t, append([]string{"fetch", "--keep"}, flags...)...)
			if shown, said, code := atTerminal(t, bob.command(append([]string{"fetch", "--keep"}, flags...)...)); shown != piped || said != "" || code != 0 {
				t.Errorf("with --keep, fetch exits with %d, says %q and prints %q", code, said, shown)
			}
			bob.reads(t, "", "--offline")

			shown, said, code := atTerminal(t, bob.command(append([]string{"fetch"}, flags...)...))
			if shown != piped || code != 0 || !strings.Contains(said, bob.path("identity.mail")) || !strings.HasSuffix(said, "run: holdmail read\n") {
				t.Errorf("fetch exits with %d, says %q and prints %q; want the folder, and %q", code, said, shown, piped)
			}
			bob.wantAtRelay(t, 0)
			bob.reads(t, texts)
			if shown, said, code := atTerminal(t, bob.command("fetch")); shown+said != "" || code != 0 {
				t.Errorf("without mail, fetch exits with %d and prints %q", code, shown+said)
			}
		})
	}
}

func TestFetchAtATerminalAddsNoSecondCopy(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	texts := bob.getsBacklog(t, r, "mail", 2, 0)
	bob.reads(t, texts, "--keep")
	if _, said, code := atTerminal(t, bob.command("fetch")); code != 0 || !strings.Contains(said, "holdmail read --all") {
		t.Errorf("fetch exits with %d and says %q, want it to name read --all", code, said)
	}
	bob.wantAtRelay(t, 0)
	bob.reads(t, texts, "--all")
}

func TestFetchIntoAPipeSavesNothing(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	bob.getsBacklog(t, r, "mail", 1, 0)
	bob.must(t, "fetch")
	bob.wantAtRelay(t, 0)
	if _, err := os.Stat(bob.path("identity.mail")); err == nil {
		t.Error("fetch has created a mail folder")
	}
}

func TestWhatFetchCannotSaveStaysAtTheRelay(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	for _, obstacle := range []string{"identity.mail", "identity.mail/new", "identity.mail/shown/file"} {
		t.Run(obstacle, func(t *testing.T) {
			bob := newPenPal(t).at(t, r.URL)
			bob.getsBacklog(t, r, "mail", 3, 0)
			if os.MkdirAll(filepath.Dir(bob.path(obstacle)), 0o700) != nil || os.WriteFile(bob.path(obstacle), nil, 0o600) != nil {
				t.Fatal("the file is not written")
			}
			shown, said, code := atTerminal(t, bob.command("fetch"))
			if code != 1 || strings.Count(shown, "\n") != 3 || !strings.Contains(said, "stays at the relay") || strings.Contains(said, "is saved in") {
				t.Errorf("fetch exits with %d, says %q and prints %q; want 1, the reason and three lines", code, said, shown)
			}
			bob.wantAtRelay(t, 3)
		})
	}
}

func TestFetchAtATerminalRemovesThePartThatItHasSaved(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	small, large := bob.getsBacklog(t, r, "small", 2, 0), bob.getsBacklog(t, r, "large", 2, 40000)
	bob.machine = []string{"sh", "-c", `ulimit -f 16; exec "$@"`, "sh"}
	shown, said, code := atTerminal(t, bob.command("fetch"))
	if code != 1 || strings.Count(shown, "\n") != 4 || !strings.Contains(said, "is saved in") || !strings.Contains(said, "stays at the relay") {
		t.Errorf("fetch exits with %d, says %q and prints %d lines", code, said, strings.Count(shown, "\n"))
	}
	bob.machine = nil
	bob.wantAtRelay(t, 2)
	bob.reads(t, small, "--offline")
	bob.reads(t, large)
}

func TestFollowShowsWhatFetchHasSaved(t *testing.T) {
	t.Parallel()
	r, other := startRelay(t), startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	printed := bob.follows(t).printed
	bob.getsBacklog(t, r, "first", 1, 0)
	wantPrinted(t, printed, "| first0")
	bob.getsBacklog(t, other, "elsewhere", 1, 0)
	atTerminal(t, bob.command("fetch", other.URL))
	wantPrinted(t, printed, "| elsewhere0")
}

// wantPrinted waits until a text is printed, exactly once.
func wantPrinted(t *testing.T, printed *output, text string) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		return strings.Count(printed.String(), text) == 1, fmt.Sprintf("want %q once in %s", text, printed)
	})
}
