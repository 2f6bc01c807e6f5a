//go:build slow

package recovery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
)

// This test needs root.
func TestRestoredKeysGoToTheirUserAndLinkedFilesDoNot(t *testing.T) {
	user, folder := Owner{1234, 1234}, filepath.Join(t.TempDir(), "holdmail")
	writeFile(t, folder, onionKey, "key")
	must(t, os.Link(writeFile(t, t.TempDir(), "other", ""), filepath.Join(folder, "linked")))
	must(t, GiveOnion(folder, user))
	must(t, GiveOnion(folder, Owner{5678, 5678})) // the folder is no longer root's
	_, err := Put(folder, "new/key", nil, 0o600)
	must(t, err)
	writeFile(t, folder, config.DatabaseName, "")
	r := withKey(writeFile(t, folder, "tls/key", ""))
	r.Config.DataFolder = folder
	_, err = r.GiveFiles()
	must(t, err)
	for name, want := range map[string]Owner{".": user, onionKey: user, "new": user, "new/key": user, "tls": user, "tls/key": user, config.DatabaseName: user, "linked": {}} {
		file, err := os.Stat(filepath.Join(folder, name))
		must(t, err)
		if got := ownerOf(file); got != want {
			t.Errorf("%s belongs to %v, want %v", name, got, want)
		}
	}
}

// This test needs a mount at /dev/shm.
func TestNightlyBackupsFollowTheirDiskToAnotherMountPoint(t *testing.T) {
	allowAnyFolder(t)
	folder, err := os.MkdirTemp("/dev/shm", "")
	must(t, err)
	defer os.RemoveAll(folder)
	file := writeFile(t, folder, "holdmail-0001"+Series("0123abcd", true), "")
	c := Content{Files: map[string][]byte{nightlyEntry: []byte(`{"folder":"/mnt/absent/backups","disk":"/mnt/absent"}`)}}
	for installation, want := range map[string]string{"0123abcd": folder, "4567abcd": "/mnt/absent/backups"} {
		c.Manifest.Installation = installation
		if n, _, _ := c.Nightly(file, nil); n.Folder != want {
			t.Errorf("the backups of %s go to %q, want %s", installation, n.Folder, want)
		}
	}
}

// This test needs root.
func TestAScratchFolderOfAnotherUserIsRefused(t *testing.T) {
	parent, err := os.OpenRoot(t.TempDir())
	must(t, err)
	s := &Scratch{parent: parent, name: "swapped"}
	defer s.Close()
	must(t, parent.Mkdir(s.name, 0o700))
	must(t, parent.Chown(s.name, 1, 1))
	if err := s.createFile(); err == nil || !strings.Contains(err.Error(), "another user") {
		t.Errorf("createFile = %v, want a refusal", err)
	}
}
