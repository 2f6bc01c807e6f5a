//go:build slow

package e2e

import (
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// TestPowerCutsLeaveWholeFiles cuts the power while commands write keys, lists and mail, and while the
// installer makes an upgrade. Each file is then as it was before the command or as it is after it, and
// what a command has finished stays.
func TestPowerCutsLeaveWholeFiles(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t)
	w.run(t, "sh", "-c", `cp -r "$0" "$HOLDMAIL_DATA" && sync --file-system "$HOLDMAIL_DATA"`, w.makeMail(t))
	for _, args := range [][]string{
		{"identity", "new"},
		{"pair"},
		{"hook", "new", "github"},
		{"hook", "new", "stripe"},
		{"mailbox", "allow", w.owner.DID, "--file", filepath.Join(w.home, "owners")},
		{"mailbox", "allow", newWallet(t).DID, "--file", filepath.Join(w.home, "owners")},
		{"restore", w.backup},
	} {
		w.run(t, binary, args...)
	}
	for _, version := range []string{"1", "2"} {
		w.run(t, "sh", w.release(t, version), "--pull")
	}

	w.cutPower(t, sized(24, 60))
}

// TestPowerCutsLeaveURLsForNotifications cuts the power while wallets set and remove the URLs that the relay calls.
func TestPowerCutsLeaveURLsForNotifications(t *testing.T) {
	t.Parallel()
	w, i := newWorkshop(t), newInternet(t)
	w.changing = regexp.MustCompile(`holdmail\.db|` + w.changing.String()) // TestPowerCuts checks the mail
	i.stop(t)
	i.Dir, i.Env = w.data, append(i.Env, publicURL, "HOLDMAIL_NOTIFY_INTERVAL=1")
	i.start(t)
	pushes := make(chan push, 10)
	serveTLS(t, i.cable.listen(t, farHost+":443"), i.ca.issue(t, farHost), pushService(pushes, unifiedPush))
	ann, bob := newWallet(t), newWallet(t)
	set := func(owner wallet, url string) {
		t.Helper()
		i.notify(t, owner, extra{"url": url})
		code, _, _ := strings.Cut(awaitPush(t, i.relay, pushes).text, " ")
		if a := i.notify(t, owner, extra{"url": url, "code": code}); a.Status != http.StatusOK {
			t.Fatalf("confirming a URL: %d %s\n%s", a.Status, a.Body, i.log)
		}
		w.finish(t, "set", url)
	}
	const url = "https://" + farHost + "/"
	w.finish(t, "start")
	set(ann, url+"first")
	set(bob, url+"second")
	set(ann, url+"third")
	if a := i.notify(t, bob, extra{"url": ""}); a.Status != http.StatusOK {
		t.Fatalf("removing a URL: %d %s\n%s", a.Status, a.Body, i.log)
	}
	w.finish(t, "remove")
	i.kill(t)
	w.cutPower(t, 20)
}

// workshop is a recorded disk on which commands run one after the other.
type workshop struct {
	disk       *faultdisk.Recorded
	home, data string // folders on the disk
	tools      string // a folder with programs that replace those of the system
	owner      wallet
	backup     string
	states     []diskState    // before the first command, and after each
	changing   *regexp.Regexp // paths of files that have other states between two commands
}

// diskState is what a disk has at a position of its record.
type diskState struct {
	command []string // the last one
	at      int
	files   map[string]string // content by path
}

func newWorkshop(t testing.TB) *workshop {
	t.Helper()
	d := faultdisk.NewRecorded(t)
	w := &workshop{disk: d, home: filepath.Join(d.Dir, "home"), data: filepath.Join(d.Dir, "data"), tools: t.TempDir(), owner: newWallet(t)}
	w.states = []diskState{{}}
	w.changing = regexp.MustCompile(`\.new|\.incomplete|/\.local/share/|/lost\+found`) // unfinished, or nobody misses them
	// The installer must believe that it is not root, and not change this machine.
	for name, script := range map[string]string{"id": "#!/bin/sh\necho 1000\n", "systemctl": "#!/bin/sh\nexit 1\n"} {
		if err := writeProgram(filepath.Join(w.tools, name), []byte(script)); err != nil {
			t.Fatal(err)
		}
	}
	w.run(t, "mkdir", w.home)
	return w
}

// run runs a command that writes to the disk.
func (w *workshop) run(t testing.TB, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "HOME="+w.home, "XDG_CONFIG_HOME=", "XDG_STATE_HOME=", "HOLDMAIL_DATA="+w.data, "PATH="+w.tools+":"+os.Getenv("PATH"))
	mustRun(t, cmd)
	w.finish(t, append([]string{name}, args...)...)
}

// finish records that a command has finished, and what the disk has now.
func (w *workshop) finish(t testing.TB, command ...string) {
	t.Helper()
	at := w.disk.Now()
	copied := filepath.Join(t.TempDir(), "copy")
	mustRun(t, exec.Command("cp", "-r", w.disk.Dir, copied)) // this process must never wait for the disk that it serves
	w.states = append(w.states, diskState{command, at, readTree(t, copied)})
}

// makeMail returns the data folder of a relay with mail, and makes a backup of some of it.
func (w *workshop) makeMail(t testing.TB) string {
	t.Helper()
	r := startRelay(t)
	w.backup = filepath.Join(t.TempDir(), "backup")
	for _, text := range []string{"before the backup", "after the backup"} {
		if _, err := r.deposit(envelope(1_000, text, w.owner)); err != nil {
			t.Fatal(err)
		}
		if text == "before the backup" {
			mustRun(t, r.command("backup", w.backup))
		}
	}
	r.stop(t)
	return r.Dir
}

// release returns the installer of a release whose binary is only a text.
func (w *workshop) release(t testing.TB, version string) string {
	t.Helper()
	folder := t.TempDir()
	command(t, "cp", "-r", "../../../../install.sh", "../../../../systemd", "../../../../packaging/share", folder)
	for _, name := range []string{"holdmail", "systemd/holdmail-pull.service"} {
		f, err := os.OpenFile(filepath.Join(folder, name), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o700)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteString("# version " + version + "\n"); err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
	return filepath.Join(folder, "install.sh")
}

// cutPower checks the files after n power cuts. They come after the first two commands, which only prepare the disk.
func (w *workshop) cutPower(t *testing.T, n int) {
	t.Helper()
	rnd := rand.New(rand.NewPCG(seed(), 2))
	c := faultdisk.NewCutter(w.disk)
	for _, at := range c.Moments(rnd, n, w.states[2].at, c.End()) {
		content := c.Cut(at, rnd)
		for _, f := range try(t, func(t testing.TB) { w.checkAfter(t, at, content) }) {
			t.Errorf("after a power cut at %d of %d: %s", at, c.End(), f)
		}
	}
}

// checkAfter compares the files that a power cut has left with those before and after the command that
// was running.
func (w *workshop) checkAfter(t testing.TB, cut int, content faultdisk.Content) {
	t.Helper()
	left := readTree(t, content.Mount(t))
	before, after := w.states[0], w.states[0]
	for _, after = range w.states {
		if after.at > cut {
			break
		}
		before = after
	}
	paths := maps.Clone(left)
	maps.Copy(paths, before.files)
	maps.Copy(paths, after.files)
	for path := range paths {
		got := contentOf(left, path)
		if got != contentOf(before.files, path) && got != contentOf(after.files, path) && !w.changing.MatchString(path) {
			t.Errorf("%s has %.40q, want %.40q or, after %q, %.40q", path, got, contentOf(before.files, path), after.command, contentOf(after.files, path))
		}
	}
}

func contentOf(files map[string]string, path string) string {
	content, there := files[path]
	if !there {
		return "no file"
	}
	return content
}

// readTree returns the content of all regular files in a folder, by path.
func readTree(t testing.TB, folder string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		files[path[len(folder):]] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
