//go:build !linux

package journal

import (
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
)

func TestTheDiskMustHaveRoomForTheFileToDouble(t *testing.T) {
	key, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	j, err := Open(filepath.Join(folder, "journal"), key, Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	if err := j.Reserve(); err != nil || j.reserved != 0 {
		t.Errorf("Reserve: %v, and %d bytes count as set aside; want neither", err, j.reserved)
	}
	free, _, err := boltfile.FreeAt(folder)
	if err != nil {
		t.Fatal(err)
	}
	if err := j.reserve(free / 4 * 3); !durable.IsFull(err) {
		t.Errorf("for three quarters of the free space: %v, want a full disk", err)
	}
}
