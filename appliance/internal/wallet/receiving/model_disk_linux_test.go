//go:build slow

package receiving

import (
	"os"
	"path/filepath"
	"testing"
	"uuid"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

func TestTheMailFolderKeepsItsPromisesWithoutRoom(t *testing.T) {
	checkHistories(t, func(r *reader) { r.onDisk("1m") }, fillDisk, exceedBound)
}

// fillDisk leaves a few pages of the disk free.
func fillDisk(h *history) (end func()) {
	free, _, err := boltfile.FreeAt(h.reader.mail())
	h.must(err)
	filler, pages := filepath.Join(h.reader.mail(), "filler"), rapid.IntRange(0, 4).Draw(h.t, "free pages")
	h.must(os.WriteFile(filler, make([]byte, int(free)-pages*os.Getpagesize()), 0o600))
	return func() { h.must(os.Remove(filler)) }
}

func exceedBound(h *history) (end func()) {
	junk := h.reader.fillBound()
	return func() { h.must(os.Remove(junk)) }
}

// fillBound adds a new loose part that takes all the room of loose parts, and returns its path.
func (r *reader) fillBound() string {
	junk := filepath.Join(r.mail(), "parts", uuid.NewV4().String())
	must(r.t, os.MkdirAll(filepath.Dir(junk), 0o700))
	must(r.t, os.WriteFile(junk, nil, 0o600))
	must(r.t, os.Truncate(junk, maxLooseRoom)) // a hole takes no room
	return junk
}
