package bolt

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

var salvageOwners = []string{"ann", "bob", "cid"}

// letter returns the text of a message. It cannot be mistaken for a part of another.
func letter(i int) []byte {
	size := 100 * (i % 20)
	if i%10 == 3 {
		size = 5000 * i
	}
	return fmt.Appendf(nil, "<%d %s>", i, strings.Repeat(fmt.Sprint("text ", i, " "), size/8))
}

// newLetters returns the path of a store with letters, as a crash leaves it, and the letters by id. Some were
// removed, so the file has pages that are not in use. If o allows a redo log, a crash leaves the last changes in it.
func newLetters(t *testing.T, o Options, closed bool) (path string, letters map[string][]byte) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "holdmail.db")
	c := clock.NewFake(time.Now())
	o.Clock = c
	s := mustOpen(t, path, o)
	letters = map[string][]byte{}
	for i := range 150 {
		if i == 145 {
			s.commitOverlay(t)
		}
		c.Advance(time.Millisecond)
		to := []string{salvageOwners[i%3]}
		if i%7 == 0 {
			to = salvageOwners
		}
		for n, id := range s.mustAdd(t, letter(i), to...) {
			if letters[id] = letter(i); i%5 == 0 {
				s.mustRemove(t, to[n], []string{id})
				delete(letters, id)
			}
		}
	}
	s.wantOverlay(t)
	if closed {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		return path, letters
	}
	raw, err := os.ReadFile(path)
	if err == nil {
		path += "-crashed"
		err = sparsetest.WriteFile(path, raw)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path, letters
}

// held returns all messages that a store delivers.
func held(t testing.TB, s *Store) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	for _, o := range salvageOwners {
		for m, err := range s.Mailbox().List(t.Context(), o, "") {
			if err != nil {
				t.Error(err)
				break
			}
			var b bytes.Buffer
			if _, err := m.Body.WriteTo(&b); err == nil {
				all[m.ID] = b.Bytes()
			} else if !errors.Is(err, storage.ErrDamaged) || b.Len() > 0 {
				t.Errorf("a body of %d bytes, %v", b.Len(), err)
			}
		}
	}
	return all
}

// mustSalvage returns the messages of the new store, and what was lost.
func mustSalvage(t testing.TB, path string) (got map[string][]byte, lost []string) {
	t.Helper()
	to := filepath.Join(t.TempDir(), "salvaged.db")
	_, err := Salvage(t.Context(), path, to, smallOptions(), func(what string) { lost = append(lost, what) })
	if err != nil {
		t.Fatal(err)
	}
	s := mustOpen(t, to, smallOptions())
	if _, err := s.Recount(t.Context()); err != nil {
		t.Errorf("the new store: %v", err)
	}
	return held(t, s), lost
}

func TestSalvageOfAWholeStoreLosesNothing(t *testing.T) {
	bothWays(t, testSalvageOfAWholeStoreLosesNothing)
}

func testSalvageOfAWholeStoreLosesNothing(t *testing.T, o Options) {
	for _, closed := range []bool{true, false} {
		path, letters := newLetters(t, o, closed)
		got, lost := mustSalvage(t, path)
		if !maps.EqualFunc(got, letters, bytes.Equal) || len(lost) > 0 {
			t.Errorf("closed %v: %d of %d messages, and lost %q", closed, len(got), len(letters), lost)
		}
	}
}

// A fixture has every kind of record, and its totals include what List does not show.
func TestSalvageOfEveryVersion(t *testing.T) {
	fixtures, err := filepath.Glob("testdata/version*.gz")
	if err != nil || len(fixtures) < 4 {
		t.Fatalf("fixtures %v, %v", fixtures, err)
	}
	for _, name := range fixtures {
		t.Run(filepath.Base(name), func(t *testing.T) {
			path := unpack(t, filepath.Base(name), t.TempDir())
			to := filepath.Join(t.TempDir(), "salvaged.db")
			done, err := Salvage(t.Context(), path, to, smallOptions(), func(what string) { t.Error("lost:", what) })
			if err != nil {
				t.Fatal(err)
			}
			s := mustOpen(t, path, smallOptions())
			mail, err := s.Totals(t.Context())
			hooks, errHooks := s.Hooks().Totals(t.Context())
			if err := errors.Join(err, errHooks); err != nil || done.Held != mail || done.Deliveries != hooks {
				t.Errorf("Salvage = %+v, %v; want %+v and %+v", done, err, mail, hooks)
			}
		})
	}
}

// Without the page that leads to them, leaves are found by reading the whole file.
func TestSalvageWithoutBranches(t *testing.T) { bothWays(t, testSalvageWithoutBranches) }

func testSalvageWithoutBranches(t *testing.T, o Options) {
	path, letters := newLetters(t, o, false)
	damage(t, path, func(raw []byte) []byte {
		for at := 2 * pageBytes; at < len(raw); at += pageBytes {
			if isBranchPage(raw, at/pageBytes) {
				clear(raw[at:][:pageBytes])
			}
		}
		return raw
	})
	got, lost := mustSalvage(t, path)
	for id, want := range letters {
		// The body of a large message has a branch of its own.
		if !bytes.Equal(got[id], want) && (got[id] != nil || len(want) < format.PieceBytes) {
			t.Errorf("message %s is missing", id)
		}
	}
	if len(lost) == 0 {
		t.Error("Salvage reports no damage")
	}
}

func TestSalvageWithoutTheFirstPages(t *testing.T) { bothWays(t, testSalvageWithoutTheFirstPages) }

func testSalvageWithoutTheFirstPages(t *testing.T, o Options) {
	path, letters := newLetters(t, o, false)
	damage(t, path, func(raw []byte) []byte { clear(raw[:2*pageBytes]); return raw })
	got, lost := mustSalvage(t, path)
	if !maps.EqualFunc(got, letters, bytes.Equal) || len(lost) != 1 {
		t.Errorf("%d of %d messages, and lost %q", len(got), len(letters), lost)
	}
}

func TestSalvageChangesNoFileThatExists(t *testing.T) {
	path, _ := newLetters(t, smallOptions(), true)
	if _, err := Salvage(t.Context(), path, path, smallOptions(), func(string) {}); err == nil || !strings.Contains(err.Error(), "exists already") {
		t.Errorf("Salvage to a file that exists = %v", err)
	}
	s := mustOpen(t, path, smallOptions())
	if _, err := Salvage(t.Context(), path, path+"-new", smallOptions(), func(string) {}); !errors.Is(err, ErrInUse) {
		t.Errorf("Salvage of a store in use = %v, want %v", err, ErrInUse)
	}
	s.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Salvage(ctx, path, path+"-new", smallOptions(), func(string) {}); err == nil {
		t.Error("Salvage succeeded after its context ended")
	}
	left, err := filepath.Glob(path + "*")
	if err != nil || len(left) != 1 {
		t.Errorf("files %v, %v; want only the store", left, err)
	}
}

// corrupt damages a few pages in one of the ways in which disks, cards and copies do.
func corrupt(random *rand.Rand, raw, older []byte) []byte {
	used := len(raw) / pageBytes
	for used > 1 && bytes.Count(raw[(used-1)*pageBytes:][:pageBytes], []byte{0}) == pageBytes {
		used--
	}
	page := func(raw []byte) []byte { return raw[random.IntN(used)*pageBytes:][:pageBytes] }
	for range 1 + random.IntN(4) {
		switch random.IntN(6) {
		case 0:
			clear(page(raw))
		case 1:
			page(raw)[random.IntN(pageBytes)] ^= 1 << random.IntN(8)
		case 2: // where the numbers of pages and the lengths are
			binary.LittleEndian.PutUint16(page(raw)[2*random.IntN(100):], uint16(random.IntN(used)))
		case 3:
			a, b := page(raw), page(raw)
			c := bytes.Clone(a)
			copy(a, b)
			copy(b, c)
		case 4: // a copy that was made while the relay was writing
			for at := 0; at+pageBytes <= min(len(older), len(raw)); at += pageBytes {
				if random.IntN(10) == 0 {
					copy(raw[at:][:pageBytes], older[at:])
				}
			}
		case 5:
			if random.IntN(4) == 0 {
				return raw[:random.IntN(used*pageBytes)]
			}
		}
	}
	return raw
}

// Whatever is damaged: opening, fetching, removing, depositing and salvaging end, and no wrong body is delivered.
func TestRandomDamage(t *testing.T) { bothWays(t, testRandomDamage) }

func testRandomDamage(t *testing.T, o Options) {
	crashed, letters := newLetters(t, o, false)
	raw, err := os.ReadFile(crashed)
	if err != nil {
		t.Fatal(err)
	}
	older := changed(t, raw)
	for _, seed := range damageSeeds() {
		random := rand.New(rand.NewPCG(seed, 16))
		path := filepath.Join(t.TempDir(), "holdmail.db")
		if err := sparsetest.WriteFile(path, corrupt(random, bytes.Clone(raw), older)); err != nil {
			t.Fatal(err)
		}
		tryDamaged(t, seed, path, letters)
	}
}

// openCopy opens a store in memory whose file has this content. It does not verify the file.
func openCopy(t *testing.T, raw []byte, o Options) (*Store, error) {
	fd, err := unix.MemfdCreate("copy", unix.MFD_CLOEXEC)
	must(t, err)
	f := os.NewFile(uintptr(fd), "copy")
	_, err = f.Write(raw)
	must(t, err)
	s, err := openVerified(fmt.Sprint("/proc/self/fd/", fd), o)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	s.closeOnce = sync.OnceValue(func() error { return errors.Join(s.close(), f.Close()) })
	return s, nil
}

func mustOpenCopy(t *testing.T, raw []byte) *Store {
	t.Helper()
	s, err := openCopy(t, raw, smallOptions())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// The disk damages pages while the store is open, so nothing has verified them.
func TestRandomDamageOfARunningStore(t *testing.T) { bothWays(t, testRandomDamageOfARunningStore) }

func testRandomDamageOfARunningStore(t *testing.T, o Options) {
	closed, letters := newLetters(t, o, true)
	raw, err := os.ReadFile(closed)
	if err != nil {
		t.Fatal(err)
	}
	older := changed(t, raw)
	for _, seed := range damageSeeds() {
		random := rand.New(rand.NewPCG(seed, 17))
		s, err := openCopy(t, raw, o)
		must(t, err)
		s.beginOverlay(t)
		now, err := os.ReadFile(s.file.Path())
		if err != nil {
			t.Fatal(err)
		}
		bad := corrupt(random, bytes.Clone(now), older)
		if _, err := s.file.Space().File().WriteAt(bad[2*pageBytes:], 2*pageBytes); err != nil {
			t.Fatal(err)
		}
		useDamaged(t, s, seed, letters)
	}
}

// pagesInUse returns the branches and leaves that are not free.
func pagesInUse(t *testing.T, s *Store) (ids []int) {
	t.Helper()
	err := s.viewPages(t, func(tx *bbolt.Tx) error {
		for id := 2; ; id++ {
			p, err := tx.Page(id)
			if p == nil || err != nil {
				return err
			}
			if p.Type == "branch" || p.Type == "leaf" {
				ids = append(ids, id)
				id += p.OverflowCount
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return ids
}

// A disk that loses a write has an old page in the place. bbolt would follow some of them in a circle, and miss keys or
// come back to where it was in others.
func TestPagesInAWrongPlaceCostOnlyWhatWasThere(t *testing.T) {
	closed, letters := newLetters(t, smallOptions(), true)
	raw, err := os.ReadFile(closed)
	if err != nil {
		t.Fatal(err)
	}
	whole := mustOpenCopy(t, raw)
	defer whole.Close()
	used := pagesInUse(t, whole)
	for _, seed := range damageSeeds() {
		random := rand.New(rand.NewPCG(seed, 18))
		place, other := used[random.IntN(len(used))], used[random.IntN(len(used))]
		page := bytes.Clone(raw[other*pageBytes:][:pageBytes])
		binary.LittleEndian.PutUint64(page, uint64(place)) // bbolt compares the number
		s := mustOpenCopy(t, raw)
		if _, err := s.file.Space().File().WriteAt(page, int64(place)*pageBytes); err != nil {
			t.Fatal(err)
		}
		if found, err := s.CheckAll(t.Context(), noProgress); len(found.Damaged) == 0 && err == nil && place != other {
			t.Errorf("seed %d: nobody notices page %d in the place of page %d", seed, other, place)
		}
		useDamaged(t, s, seed, letters)
		bad := bytes.Clone(raw)
		copy(bad[place*pageBytes:], page)
		if s, err := openCopy(t, bad, smallOptions()); err == nil { // this is how Open treats a large file that was closed in order
			useDamaged(t, s, seed, letters)
		}
	}
}

// useDamaged does with a store what a relay does. The errors depend on the damage.
func useDamaged(t *testing.T, s *Store, seed uint64, letters map[string][]byte) {
	t.Helper()
	for _, o := range salvageOwners {
		var ids []string
		for m, err := range s.Mailbox().List(t.Context(), o, "") {
			if err != nil {
				break
			}
			var b bytes.Buffer
			_, err := m.Body.WriteTo(&b)
			if want, ok := letters[m.ID]; ok && err == nil && !bytes.Equal(b.Bytes(), want) {
				t.Errorf("seed %d: a wrong body of %d bytes", seed, b.Len())
			}
			ids = append(ids, m.ID)
		}
		_, _ = s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{o}, Body: letter(23)})
		_, _ = s.Mailbox().Remove(t.Context(), o, ids[:len(ids)/2])
	}
	_ = s.Mailbox().Ready(t.Context())
	_, _ = s.Figures(t.Context())
	_, _ = s.CheckAll(t.Context(), func(int64) {})
	_ = s.Close()
}

// damageSeeds returns a seed for each file that a test damages. HOLDMAIL_DAMAGES sets their number.
func damageSeeds() (seeds []uint64) {
	files, err := strconv.ParseUint(os.Getenv("HOLDMAIL_DAMAGES"), 10, 32)
	if err != nil {
		files = sized[uint64](9, 100)
	}
	for n := range files {
		seeds = append(seeds, firstSeed()+n)
	}
	return seeds
}

// changed returns the file after some more mail, which shares most pages with it.
func changed(t testing.TB, raw []byte) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "holdmail.db")
	if err := sparsetest.WriteFile(path, raw); err != nil {
		t.Fatal(err)
	}
	s := mustOpen(t, path, smallOptions())
	for i := range 20 {
		s.mustAdd(t, letter(150+i), "dan")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	later, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return later
}

// tryDamaged uses a damaged store, and then salvages it.
func tryDamaged(t *testing.T, seed uint64, path string, letters map[string][]byte) {
	t.Helper()
	check := func(what string, got map[string][]byte) {
		for id, body := range got {
			if want, ok := letters[id]; ok && !bytes.Equal(body, want) {
				t.Errorf("seed %d: %s delivers a wrong body of %d bytes", seed, what, len(body))
			}
		}
	}
	if s, err := Open(path, smallOptions()); err == nil {
		check("the store", held(t, s))
		if err := s.Close(); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
	to := path + "-salvaged"
	if _, err := Salvage(t.Context(), path, to, smallOptions(), func(string) {}); err != nil {
		if !strings.Contains(err.Error(), "looks like a holdmail store") && !strings.Contains(err.Error(), "the file is empty") {
			t.Errorf("seed %d: %v", seed, err)
		}
		return
	}
	s, err := Open(to, smallOptions())
	if err != nil {
		t.Errorf("seed %d: %v", seed, err)
		return
	}
	defer s.Close()
	if _, err := s.Recount(t.Context()); err != nil {
		t.Errorf("seed %d: the salvaged store: %v", seed, err)
	}
	check("the salvaged store", held(t, s))
}

func TestSalvageCopiesARecordWithAWrongFlagForSharing(t *testing.T) {
	raw := fileOf(t, func(s *Store) {
		for range 2 {
			s.mustAdd(t, letter(3), "ann")
			s.mustDeliver(t, letter(3), "hook")
		}
	})
	for _, bucket := range [][]byte{format.LogBucket, format.HookLogBucket} {
		path := writeStore(t, flipFirst(t, raw, bucket, 0, format.FlagShared))
		var lost []string
		done, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(what string) { lost = append(lost, what) })
		if err != nil || done.Held.Messages != 2 || done.Deliveries.Deliveries != 2 || len(lost) != 1 {
			t.Errorf("%s: Salvage = %+v, %v, and lost %q; want everything, and one line", bucket, done, err, lost)
		}
	}
}

func TestSalvageNamesADeliveryWithoutAHook(t *testing.T) {
	raw := fileOf(t, func(s *Store) { s.mustDeliver(t, letter(3), "hook") })
	raw = flipFirst(t, flipFirst(t, raw, format.HookLogBucket, 0, format.FlagShared), format.HookLogBucket, 16, 1)
	if _, lost := salvageFile(t, raw); len(lost) != 1 || !strings.HasPrefix(lost[0], "delivery ") {
		t.Errorf("Salvage has lost %q, want the delivery", lost)
	}
}

// flipEntryKey returns the file with a changed bit in the key of ann's first entry.
func flipEntryKey(t *testing.T, raw []byte, at int) []byte {
	return changeStore(t, raw, func(tx *bbolt.Tx) error {
		index, key := tx.Bucket(format.MailIndexBucket), format.EntryKey(format.OwnerOf("ann"), format.SequenceKey(1))
		wrong, value := bytes.Clone(key), bytes.Clone(index.Get(key))
		wrong[at] ^= 4
		return errors.Join(index.Delete(key), index.Put(wrong, value))
	})
}

func TestSalvageCopiesMailThatTheIndexAndTheRecordDisagreeAbout(t *testing.T) {
	for _, to := range [][]string{{"ann"}, {"ann", "bob"}} {
		var want map[string][]byte
		raw := fileOf(t, func(s *Store) {
			s.mustAdd(t, letter(1), to...)
			s.mustAdd(t, letter(2), "cid")
			want = held(t, s)
		})
		files := map[string][]byte{"sequence in the index": flipEntryKey(t, raw, 39), "owner in the index": flipEntryKey(t, raw, 5)}
		if len(to) == 1 {
			files["owner in the record"] = flipFirst(t, raw, format.LogBucket, format.RecordHeadBytes+8, 1)
		}
		for name, damaged := range files {
			got, lost := mustSalvage(t, writeStore(t, damaged))
			namesLoss := slices.ContainsFunc(lost, func(line string) bool { return strings.HasPrefix(line, "message ") })
			if !maps.EqualFunc(got, want, bytes.Equal) || len(lost) == 0 || namesLoss {
				t.Errorf("%s, for %s: %d of %d messages, and lost %q", name, to, len(got), len(want), lost)
			}
		}
	}
}

func TestSalvageNamesALostMessageBesideOneThatItRecovers(t *testing.T) {
	var id string
	raw := fileWith(t, OptionsWithoutLog(everyKindOptions()), func(s *Store) { // a log would still have the message
		s.mustAdd(t, letter(1), "ann")
		id = s.mustAdd(t, letter(2), "ann")[0]
	})
	raw = changeStore(t, flipEntryKey(t, raw, 39), func(tx *bbolt.Tx) error { return tx.Bucket(format.LogBucket).Put(format.SequenceKey(2), []byte("cut")) })
	if got, lost := mustSalvage(t, writeStore(t, raw)); len(got) != 1 || len(lost) != 2 || lost[1] != "message "+id {
		t.Errorf("%d messages, and lost %q; want 1, the entry, and message %s", len(got), lost, id)
	}
}
