//go:build slow

package e2e

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// crashedFile is the database of a relay that was killed with records in its redo log.
type crashedFile struct {
	content []byte
	owner   wallet
	mail    []string // the envelopes that the owner must get; only the log has them, except for the first
	records []int    // where the record of each envelope begins in content, or 0
}

// newCrashedFile kills a relay whose log has the removal of a committed message, and then five deposits.
func newCrashedFile(t *testing.T) crashedFile {
	t.Helper()
	r, c := startRelay(t), crashedFile{owner: newWallet(t), records: []int{0}}
	path := filepath.Join(r.Dir, "holdmail.db")
	c.mail = append(c.mail, depositText(t, r, "committed", c.owner))
	removed := mustDeposit(t, r, envelope(100_000, "removed", c.owner))
	if n, err := r.remove(c.owner, removed); n != 1 || err != nil {
		t.Fatalf("remove = %d, %v", n, err)
	}
	for n := range 5 {
		before := bytesOfFile(t, path)
		c.mail = append(c.mail, depositText(t, r, fmt.Sprint("logged ", n), c.owner))
		changed := firstChangedPage(before, bytesOfFile(t, path))
		if changed < 2 {
			t.Fatalf("deposit %d has changed page %d, want only a record", n, changed)
		}
		c.records = append(c.records, changed*pages.Size)
	}
	r.kill(t)
	c.content = bytesOfFile(t, path)
	return c
}

// firstChangedPage returns -1 if there is none. A commit changes one of the first two.
func firstChangedPage(before, after []byte) int {
	for at := 0; at < len(before); at += pages.Size {
		if !bytes.Equal(before[at:][:pages.Size], after[at:][:pages.Size]) {
			return at / pages.Size
		}
	}
	return -1
}

// withDamage returns the file with a changed bit in the record of envelope n, and without that envelope in its mail.
func (c crashedFile) withDamage(n int) crashedFile {
	c.content = bytes.Clone(c.content)
	c.content[c.records[n]+100] ^= 1
	c.mail = slices.Delete(slices.Clone(c.mail), n, n+1)
	return c
}

// newRelay returns a relay that has a copy of the file and is not started, and the path of that copy.
func (c crashedFile) newRelay(t *testing.T) (r *relay, path string) {
	t.Helper()
	r = newRelay(t, "XDG_STATE_HOME="+t.TempDir())
	path = filepath.Join(r.Dir, "holdmail.db")
	putBytes(t, path, c.content)
	return r, path
}

// count returns a pattern for the number of messages in the output of check.
func (c crashedFile) count() string { return fmt.Sprintf(`^messages: %d \(`, len(c.mail)) }

// wantServed starts a relay, which must have the mail.
func (c crashedFile) wantServed(t *testing.T, r *relay) {
	t.Helper()
	r.start(t)
	wantEnvelopes(t, r, c.owner, c.mail)
}
