//go:build slow

package owned

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

const nobody = 65534 // a user and its group

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := cmp.Or(errs...); err != nil {
		t.Fatal(err)
	}
}

func newFolder(t *testing.T, user, group int, mode fs.FileMode) string {
	path := t.TempDir()
	must(t, os.Chmod(filepath.Dir(path), 0o755), os.Chown(path, user, group), os.Chmod(path, mode))
	return path
}

func saveIn(folder string) error {
	return cmp.Or(MakeFolder(folder), CreateDocument(filepath.Join(folder, "letter"), nil))
}

func wantSaved(t *testing.T, folder string, user uint32) {
	t.Helper()
	for _, path := range []string{folder, filepath.Join(folder, "letter")} {
		stat, err := os.Stat(path)
		must(t, err)
		if userOf(stat) != user {
			t.Errorf("%s belongs to %d, want %d", path, userOf(stat), user)
		}
	}
}

// without calls do on a thread that lacks some capabilities.
func without(capabilities uint32, do func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		header, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
		err := unix.Capget(&header, &sets[0])
		sets[0].Effective &^= capabilities
		sets[0].Permitted &^= capabilities
		done <- cmp.Or(err, unix.Capset(&header, &sets[0]), do())
	}()
	return <-done
}

func TestRootSavesWithFewerRights(t *testing.T) {
	const chown, setuid = 1 << unix.CAP_CHOWN, 1 << unix.CAP_SETUID
	for lacks, want := range map[uint32]uint32{chown: nobody, setuid: nobody, chown | setuid: 0} {
		mail := filepath.Join(newFolder(t, nobody, nobody, 0o700), "mail")
		must(t, without(lacks, func() error { return saveIn(mail) }))
		wantSaved(t, mail, want)
		if got := warned.Swap(false); got != (want == 0) {
			t.Errorf("with files of user %d, warned = %v", want, got)
		}
	}
}

func TestALinkLeadsRootWhereItsUserCanWrite(t *testing.T) {
	linkTo := func(disk string) string {
		link := filepath.Join(newFolder(t, nobody, nobody, 0o700), "mail")
		must(t, os.Symlink(disk, link))
		return link
	}
	for _, disk := range []string{newFolder(t, nobody, 0, 0o700), newFolder(t, 0, nobody, 0o770), newFolder(t, 0, 0, 0o777)} {
		mail := linkTo(disk)
		must(t, os.Mkdir(disk+"/of-root", 0o700), saveIn(mail+"/new"), saveIn(mail+"/of-root"))
		wantSaved(t, disk+"/new", nobody)
		wantSaved(t, disk+"/of-root", 0)
	}
	hidden := newFolder(t, 0, 0, 0o700) + "/open"
	must(t, os.Mkdir(hidden, 0o700), os.Chmod(hidden, 0o777))
	for _, disk := range []string{newFolder(t, 0, 0, 0o775), newFolder(t, 0, nobody, 0o750), newFolder(t, 0, 0, 0o777|fs.ModeSticky), hidden} {
		if err := saveIn(linkTo(disk)); !errors.Is(err, errLink) {
			t.Errorf("saving in %s: %v, want a refusal", disk, err)
		}
	}
}
