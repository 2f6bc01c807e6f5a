//go:build slow

package datacmd

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage/disktest"
)

func TestAMovedDatabaseChangesOnAFullBtrfs(t *testing.T) {
	for _, attribute := range []string{"-C", "+C"} { // btrfs shares blocks only between files with the same one
		folder := disktest.Btrfs(t)
		m := move{from: filepath.Join(folder, "old"), to: filepath.Join(folder, "new")}
		disktest.Run(t, "mkdir", m.from, m.to)
		disktest.Run(t, "chattr", attribute, m.from)
		content := bytes.Repeat([]byte("mail"), 1<<18)
		if err := os.WriteFile(filepath.Join(m.from, config.DatabaseName), content, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := m.copyFiles(t.Context(), &dataCopy{}); err != nil {
			t.Fatal(err)
		}
		moved := filepath.Join(m.to, config.DatabaseName)
		if err := disktest.OverwriteWhenFull(t, moved); err != nil {
			t.Errorf("from a folder with %s: %v", attribute, err)
		}
		if got, err := os.ReadFile(moved); !bytes.Equal(got, content) {
			t.Errorf("the copy has %d bytes, %v; want the %d of the database", len(got), err, len(content))
		}
	}
}
