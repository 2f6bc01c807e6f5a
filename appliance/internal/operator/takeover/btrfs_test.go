//go:build slow

package takeover

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage/disktest"
)

func TestACopiedDatabaseChangesOnAFullBtrfs(t *testing.T) {
	folder := disktest.Btrfs(t)
	home, to := filepath.Join(folder, "home"), filepath.Join(folder, config.DatabaseName)
	disktest.Run(t, "mkdir", home)
	disktest.Run(t, "chattr", "+C", home)
	if err := os.WriteFile(filepath.Join(home, config.DatabaseName), bytes.Repeat([]byte("mail"), 1<<18), 0o600); err != nil {
		t.Fatal(err)
	}
	from, err := os.Open(filepath.Join(home, config.DatabaseName))
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	if err := copyFile(t.Context(), from, to); err != nil {
		t.Fatal(err)
	}
	if err := disktest.OverwriteWhenFull(t, to); err != nil {
		t.Error(err)
	}
}
