//go:build slow

package e2e

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// The verdicts, as patterns for what a command says.
const (
	isDamaged = `the (store|journal) is damaged`
	isForeign = `belongs to another program`
	isLater   = `run the newer holdmail`
	isBadDisk = `the disk (fails|is full|is mounted read-only|cannot)`
)

// unusableFile is a row of the one table that each caller is tested against.
type unusableFile struct {
	name    string
	make    func(*testing.T, fileHistory) []byte
	verdict string
	hasMail bool // salvage gets at least the mail of the first state

	// For a whole file on a disk that cannot serve it:
	lacks needs
	disk  func(t *testing.T) (folder string, spoil func(file string) (run []string))
}

func unusableFiles() []unusableFile {
	fixed := func(content string) func(*testing.T, fileHistory) []byte {
		return func(*testing.T, fileHistory) []byte { return []byte(content) }
	}
	return []unusableFile{
		{name: "a live copy with old first pages", verdict: isDamaged, hasMail: true, make: func(t *testing.T, h fileHistory) []byte { return h.torn(t, true) }},
		{name: "a live copy with new first pages", verdict: isDamaged, hasMail: true, make: func(t *testing.T, h fileHistory) []byte { return h.torn(t, false) }},
		{name: "zeros in the first pages", verdict: isDamaged, hasMail: true, make: func(_ *testing.T, h fileHistory) []byte {
			return slices.Concat(make([]byte, 2*pages.Size), h.last()[2*pages.Size:])
		}},
		{name: "zeros in the first pages after a crash", verdict: isDamaged, hasMail: true, make: func(_ *testing.T, h fileHistory) []byte {
			return slices.Concat(make([]byte, 2*pages.Size), h.crashed[2*pages.Size:])
		}},
		{name: "text in the first pages", verdict: isDamaged, hasMail: true, make: func(_ *testing.T, h fileHistory) []byte {
			return slices.Concat(bytes.Repeat([]byte("log\n"), 2*pages.Size/4), h.last()[2*pages.Size:])
		}},
		{name: "truncated", verdict: isDamaged, make: func(_ *testing.T, h fileHistory) []byte { return h.last()[:2*pages.Size+100] }},
		{name: "truncated in the first page", verdict: isDamaged, make: func(_ *testing.T, h fileHistory) []byte { return h.last()[:1000] }},
		{name: "zeros", verdict: isDamaged, make: func(_ *testing.T, h fileHistory) []byte { return make([]byte, len(h.last())) }},
		{name: "empty", verdict: isDamaged, make: fixed("")},
		{name: "random bytes", verdict: isDamaged, make: func(*testing.T, fileHistory) []byte {
			b := make([]byte, 100_000)
			rand.NewChaCha8([32]byte{}).Read(b)
			return b
		}},
		{name: "SQLite", verdict: isForeign, make: fixed("SQLite format 3\x00\x10\x00\x01\x01" + strings.Repeat("\x00", 3*pages.Size))},
		{name: "text", verdict: isForeign, make: fixed("Grüße\n")},
		{name: "bbolt of another program", verdict: isForeign, make: func(t *testing.T, _ fileHistory) []byte { return changeBolt(t, nil, pages.Size, addTheirs) }},
		{name: "bbolt with larger pages", verdict: isForeign, make: func(t *testing.T, _ fileHistory) []byte { return changeBolt(t, nil, 4*pages.Size, addTheirs) }},
		{name: "bbolt whose buckets were removed", verdict: isForeign, make: func(t *testing.T, _ fileHistory) []byte {
			return changeBolt(t, changeBolt(t, nil, pages.Size, addTheirs), pages.Size, func(tx *bbolt.Tx) error { return tx.DeleteBucket([]byte("theirs")) })
		}},
		{name: "the other file of holdmail", verdict: isForeign, make: func(_ *testing.T, h fileHistory) []byte { return h.other }},
		{name: "a later version", verdict: isLater, make: func(t *testing.T, h fileHistory) []byte {
			return changeBolt(t, h.last(), pages.Size, func(tx *bbolt.Tx) error {
				head := tx.Bucket([]byte(h.head))
				if err := head.Delete([]byte("checksum")); err != nil {
					return err
				}
				return head.Put([]byte("schema"), h.laterVersion)
			})
		}},
	}
}

func TestEachCallerGivesOneVerdictOnAFile(t *testing.T) {
	t.Parallel()
	tryCallers(t, unusableFiles())
}

// fileHistory is a database or a journal in the states that it went through.
type fileHistory struct {
	states       [][]byte // each after a commit
	crashed      []byte   // a later state, in which a database has records in its redo log
	head         string   // the bucket with the version
	laterVersion []byte
	other        []byte // a journal for a database, and the reverse
}

func (h fileHistory) last() []byte { return h.states[len(h.states)-1] }

// torn returns the first two pages of one state and the rest of another, such that they do not lead to the head.
func (h fileHistory) torn(t *testing.T, oldFirst bool) []byte {
	t.Helper()
	for i, first := range h.states {
		for _, rest := range h.states[i+1:] {
			b := slices.Concat(first[:2*pages.Size], rest[2*pages.Size:])
			if !oldFirst {
				b = slices.Concat(rest[:2*pages.Size], first[2*pages.Size:])
			}
			f := pages.Open(bytes.NewReader(b), int64(len(b)))
			states, err := f.States()
			if err != nil {
				t.Fatal(err)
			}
			if _, ok, _, err := f.Find(states[0].Root, []byte(h.head)); !ok && (err == nil || !oldFirst) { // a page that is new was empty before
				return b
			}
		}
	}
	t.Fatal("no state has put another page where a root was")
	return nil
}

// samples is what the table is made of.
type samples struct {
	store, journal fileHistory
	owner          wallet
	mail           []string // in the first state of store
	home           *homeComputer
}

func newSamples(t *testing.T) samples {
	h := newHomeComputer(t)
	s := samples{
		store:   fileHistory{head: "holdmail", laterVersion: []byte("1000")},
		journal: fileHistory{head: "holdmail-ledger", laterVersion: []byte{200}},
		owner:   newWallet(t), home: h,
	}
	hook := h.addHook(t, "sms")
	h.relay.start(t)
	for i := range 40 {
		packed := envelope(committedSize, fmt.Sprint("letter ", i), s.owner)
		if a, err := h.relay.call("POST", "/api/v1/messages", packedType, packed); err != nil || a.Status != 200 {
			t.Fatalf("deposit: %v, %v", a, err)
		}
		if i < 10 {
			s.mail = append(s.mail, string(packed))
		}
		if i >= 9 {
			s.store.states = append(s.store.states, bytesOfFile(t, filepath.Join(h.relay.Dir, "holdmail.db")))
		}
	}
	for i := range 12 {
		if i > 0 {
			h.deliver(t, hook, strings.Repeat(fmt.Sprint(i), 2000))
		}
		h.run(t, "pull", "--once", "--relay", h.relay.URL, "--to", h.receiver.URL+"/{hook}")
		s.journal.states = append(s.journal.states, bytesOfFile(t, filepath.Join(h.Dir, "state", "holdmail", "pull-ledger.db")))
	}
	depositText(t, h.relay, "in the log", s.owner)
	s.store.crashed, s.journal.crashed = bytesOfFile(t, filepath.Join(h.relay.Dir, "holdmail.db")), s.journal.last()
	s.store.other, s.journal.other = s.journal.last(), s.store.last()
	return s
}

// changeBolt returns a bbolt file after one commit. Without content, it is a new one.
func changeBolt(t *testing.T, content []byte, pageBytes int, change func(*bbolt.Tx) error) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "bolt")
	putBytes(t, path, content)
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pageBytes, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.Update(change); err != nil {
		t.Fatal(err)
	}
	return bytesOfFile(t, path)
}

func addTheirs(tx *bbolt.Tx) error {
	b, err := tx.CreateBucket([]byte("theirs"))
	if err != nil {
		return err
	}
	return b.Put(make([]byte, 8), bytes.Repeat([]byte("holdmail"), 1000))
}

func bytesOfFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func putBytes(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}
