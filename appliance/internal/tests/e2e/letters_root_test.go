//go:build slow

package e2e

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const walletUID = 4321

// giveHome makes the person's files those of another user. The person's commands still run as root.
func (p *penPal) giveHome(t *testing.T) {
	t.Helper()
	if err := filepath.WalkDir(p.home, func(path string, _ fs.DirEntry, _ error) error { return os.Lchown(path, walletUID, walletUID) }); err != nil {
		t.Fatal(err)
	}
}

// wantOwner checks the user and the group of all that is in a folder.
func wantOwner(t *testing.T, folder string, want uint32) {
	t.Helper()
	err := filepath.Walk(folder, func(path string, file fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if stat := file.Sys().(*syscall.Stat_t); stat.Uid != want || stat.Gid != want {
			t.Errorf("%s belongs to %d:%d, want %d", path, stat.Uid, stat.Gid, want)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestRootLeavesAWalletToItsOwner(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	f.ann = newPenPal(t)
	f.ann.giveHome(t)
	f.ann.at(t, f.relay.URL).must(t, "contact", "add", "bob", string(f.bob.DID))
	f.bob.must(t, "contact", "add", "ann", string(f.ann.DID))
	folder := t.TempDir()
	if err := cmp.Or(os.Mkdir(filepath.Join(folder, "bin"), 0o700), os.WriteFile(filepath.Join(folder, "bin", "run"), nil, 0o700)); err != nil {
		t.Fatal(err)
	}
	f.bob.must(t, "send", "ann", "a file", "--attach", f.bob.path("contacts"), "--attach", folder)
	atTerminal(t, f.ann.command("fetch"))
	f.door.set(doorBlocked)
	f.ann.interrupted(t, f.door, syscall.SIGKILL, toBob("killed")...)
	wantOwner(t, f.ann.home, walletUID)

	f.door.set(doorOff)
	f.ann.says(t, 75, toBob("unsent", "--no-outbox"))
	f.leave(t, "waits")
	f.ann.reads(t, "a file")
	f.bob.reads(t, "waits")
	f.bob.at(t, f.relay.URL, "--replace").must(t, "identity", "announce", "ann")
	for _, line := range []string{
		"fetch --keep --out fetched", "read", "fetch --out fetched", "read 1 --attachments saved/here", "reply 1 thanks", "contact add --replace bob 2", "delete 1",
		"identity relays " + f.relay.URL, "identity new --replace --relay " + f.relay.URL, "identity announce bob",
	} {
		f.ann.must(t, strings.Fields(line)...)
		wantOwner(t, f.ann.home, walletUID)
	}
}

func TestMailBelongsToTheOwnerOfTheIdentity(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	for given, want := range map[string]uint32{"identity.json": walletUID, ".": 0} {
		p := newPenPal(t).at(t, r.URL)
		if err := os.Chown(p.path(given), walletUID, walletUID); err != nil {
			t.Fatal(err)
		}
		p.at(t, r.URL, "--replace").must(t, "send", string(p.DID), "hello")
		p.reads(t, "hello")
		wantOwner(t, p.path("identity.mail"), want)
	}
}

func TestALinkLeadsRootOnlyToTheUsersFolders(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	for _, name := range []string{"", "new", "seen", "shown", "files", "files/1", "outbox", "sent", "unsent"} {
		p, elsewhere := newPenPal(t).at(t, r.URL), t.TempDir()
		file, link := filepath.Join(elsewhere, "1"), p.path("identity.mail/"+name)
		target := elsewhere
		if name == "shown" {
			target = file
		}
		if err := cmp.Or(os.WriteFile(file, nil, 0o600), os.Chtimes(file, time.Time{}, time.Unix(1e9, 0)), os.MkdirAll(filepath.Dir(link), 0o700), os.Symlink(target, link)); err != nil {
			t.Fatal(err)
		}
		p.giveHome(t)
		p.must(t, "send", string(p.DID), "hello", "--attach", file)
		outcomeOf(t, p.command("read"))
		outcomeOf(t, p.command("delete", "1"))
		files, _ := os.ReadDir(elsewhere)
		if content, err := os.ReadFile(file); len(files) != 1 || len(content) > 0 || err != nil {
			t.Errorf("with a link at %q, root's folder has %v, and its file has %q, %v", name, files, content, err)
		}
		wantOwner(t, elsewhere, 0)
	}
	p, disk := newPenPal(t).at(t, r.URL), newPenPal(t)
	if err := os.Symlink(disk.home, p.path("identity.mail")); err != nil {
		t.Fatal(err)
	}
	p.giveHome(t)
	disk.giveHome(t)
	p.must(t, "send", string(p.DID), "on another disk")
	p.reads(t, "on another disk")
	wantOwner(t, disk.home, walletUID)
}

func TestUnderSudoWithoutAnIdentity(t *testing.T) {
	t.Parallel()
	r, root := startRelay(t), newPenPal(t, "SUDO_USER=ann")
	for line, code := range map[string]int{
		"read": 1, "send ben hello": 1, "reply 1 yes": 1, "delete 1": 1, "fetch": 1, "policy show": 1,
		"identity show": 1, "identity relays": 1, "outbox": 0, "contact list": 0,
	} {
		if said := root.says(t, code, strings.Fields(line), "leave out sudo"); strings.Contains(said, "identity new") {
			t.Errorf("%q advises a new identity: %s", line, said)
		}
	}
	root.must(t, "send", string(newPenPal(t).at(t, r.URL).DID), "hello", "--anonymous")
	root.at(t, r.URL).reads(t, "")
}

func TestSudoWarnsOnlyWhenItCreatesADefaultFileOfRoot(t *testing.T) {
	t.Parallel()
	named := filepath.Join(t.TempDir(), "named")
	for _, caller := range []string{"ann", "root", ""} {
		p := newPenPal(t, "SUDO_USER="+caller)
		for _, step := range []struct {
			line    string
			creates bool
		}{
			{"identity new --file " + named + caller, false},
			{"identity new", true},
			{"pair", true},
			{"pair --show", false},
			{"hook new site --to 3000", true},
			{"hook new blog --to 3000", false},
		} {
			said := p.says(t, 0, strings.Fields(step.line))
			if want := step.creates && caller == "ann"; strings.Contains(said, "because of sudo") != want {
				t.Errorf("%s, called by %q: warning = %v in %q", step.line, caller, !want, said)
			}
		}
	}
	newPenPal(t, "SUDO_USER=ann").says(t, 0, []string{"identity", "import", named}, "because of sudo")
}
