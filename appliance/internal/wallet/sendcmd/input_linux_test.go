package sendcmd

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAPersonAtATerminalIsToldToType(t *testing.T) {
	var d sending.Draft
	shown := wallettest.AtTerminal(t, 80, "hello\n\x04", func() (err error) {
		d, err = readDraft(t, nil, nil)
		return err
	})
	wallettest.WantSaid(t, shown, "Type the message, and end it with Ctrl-D on a line of its own.")
	if d.Text != "hello" {
		t.Errorf("the text is %q, want hello", d.Text)
	}
}

func TestANamedPipeMayBeLargerThanAnEnvelope(t *testing.T) {
	const size = sending.MaxWholeBytes + 1
	r, w := pipeWith(t, "")
	var writing sync.WaitGroup
	writing.Go(func() {
		w.Write(make([]byte, size))
		w.Close()
	})
	d, err := readDraft(t, new(""), []string{fmt.Sprint("/dev/fd/", r.Fd())})
	r.Close()
	writing.Wait()
	if err != nil || d.Bytes() != size {
		t.Errorf("got %d bytes, %v; want %d", d.Bytes(), err, size)
	}
}

func TestALinkStopsAFolderAndAPipeIsLeftOut(t *testing.T) {
	u := newUser(t)
	ann := u.meet(t, "ann")
	top := tree(t, "real/a")
	wallettest.WantError(t, errors.Join(os.Symlink("real", top+"/named"), syscall.Mkfifo(top+"/real/pipe", 0o600)), "")
	wallettest.WantError(t, u.run(t, "send", "ann", "--attach", top), `"named": it is a symbolic link; `)
	got, said := u.attach(t, ann, top+"/named")
	wallettest.WantSaid(t, said, `pipe" is left out, because it is a pipe`)
	if got[0].Filename != "named.zip" || namesInZIP(t, got[0]) != "a" {
		t.Errorf("got %s with %s, want named.zip with a", got[0].Filename, namesInZIP(t, got[0]))
	}
}

func TestTheAdvisedArchiveHasNoKeys(t *testing.T) {
	for name, spoil := range map[string]func(home string) error{
		"only the keys": func(string) error { return nil },
		"a link":        func(home string) error { return os.Symlink(".config", home+"/.a") },
		"too deep":      func(home string) error { return os.MkdirAll(home+strings.Repeat("/.a", 40), 0o700) },
	} {
		t.Run(name, func(t *testing.T) {
			u, home := newUser(t), tree(t, "notes", ".config/holdmail/secret", "k[1]/id-old-1.json", "k1/id.json")
			u.meet(t, "ann")
			t.Setenv("XDG_CONFIG_HOME", home+"/.config")
			wallettest.WantError(t, errors.Join(os.Rename(u.Identity, home+"/k[1]/id.json"), spoil(home)), "")
			u.Identity = home + "/k[1]/id.json"
			_, advice, _ := strings.Cut(fmt.Sprint(u.run(t, "send", "ann", "--attach", home)), ": tar cf")
			archive, _, _ := strings.Cut(advice, "|")
			listed, err := exec.Command("sh", "-c", "tar cf"+archive+"| tar t | grep -v '/$' | grep -vx ./.a | sort").CombinedOutput()
			if got, want := string(listed), "./k1/id.json\n./notes\n"; got != want || err != nil {
				t.Errorf("tar cf%s has %q, %v; want %q", archive, got, err, want)
			}
			for _, u.Anonymous = range []bool{true, false} {
				if err := u.run(t, "send", "ann", "--attach", home); err == nil || strings.Contains(err.Error(), "tar cf") {
					t.Errorf("anonymous: %t, or else with a hard link: got %v, want a refusal without an archive", u.Anonymous, err)
				}
				os.Link(u.Identity, home+"/z")
			}
		})
	}
}

func TestAFurtherLinkIsAmbiguous(t *testing.T) {
	t.Chdir(tree(t, "a"))
	wallettest.WantError(t, os.Symlink("a", "link"), "")
	_, err := ReadLine(strings.Fields("send ann --attach a link"), func(string) bool { return true })
	wallettest.WantError(t, err, `"link" is ambiguous`)
}
