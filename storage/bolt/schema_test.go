package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
	"github.com/holdmail/holdmail/storage/table"
)

// newEveryKind returns the file of a closed store with so many records of every kind that each bucket but the head has
// pages of its own.
func newEveryKind(t *testing.T, records int) (raw []byte) {
	t.Helper()
	path, o := filepath.Join(t.TempDir(), "holdmail.db"), everyKindOptions()
	s := mustOpen(t, path, o)
	var hooks []storage.Hook
	var envelopes []storage.ReadEnvelope
	for i := range records {
		name := fmt.Sprint("owner", i)
		hooks = append(hooks, storage.Hook(format.OwnerOf(name)))
		envelopes = append(envelopes, storage.ReadEnvelope{Content: []byte("copied"),
			Position: uint64(i + 1), Left: time.Hour, Copies: []storage.KeptCopy{{Owner: storage.NameOf("ann")}}})
		addEveryKind(t, s, name)
	}
	must(t, s.Hooks().Of(storage.Computer{1}).Register(t.Context(), hooks))
	must(t, s.Transfer().Copy(t.Context(), otherStore(), envelopes))
	must(t, s.Close())
	raw, err := os.ReadFile(path)
	must(t, err)
	return raw
}

func everyKindOptions() Options {
	o := smallOptions()
	o.Clock, o.Caps.Challenges = clock.NewFake(createdAt()), 1000
	return o
}

func addEveryKind(t *testing.T, s *Store, name string) {
	t.Helper()
	s.mustRemove(t, name, s.mustAdd(t, []byte("removed"), name))
	_, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{name}, Body: []byte("mail"), Note: []byte("note"), Source: storage.Source{Name: name}})
	must(t, err)
	s.mustDeliver(t, []byte("delivery"), name)
	must(t, s.setPolicy(t, name, 1, "policy"))
	must(t, s.Rows().Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: table.DIDs + name, Value: []byte("1")}, {Key: "x" + name, Value: []byte("2")}}}))
	must(t, s.Challenges().Issue(t.Context(), name))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeStore(t *testing.T, raw []byte) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "holdmail.db")
	must(t, sparsetest.WriteFile(path, raw))
	return path
}

// changeStore returns the file after a commit that bypasses the store.
func changeStore(t *testing.T, raw []byte, change func(*bbolt.Tx) error) []byte {
	t.Helper()
	path := writeStore(t, raw)
	db, err := bbolt.Open(path, 0o600, boltOptions())
	must(t, err)
	must(t, errors.Join(db.Update(change), db.Close()))
	raw, err = os.ReadFile(path)
	must(t, err)
	return raw
}

// updateHead changes a closed file, and keeps the checksum of its head right.
func updateHead(db *bbolt.DB, change func(*layered.Tx) error) error {
	return layered.Update(db, func(tx *layered.Tx) error { return format.ChangeHead(tx, change) })
}

// firstValue returns the first entry of a bucket that is a value, which may be in a bucket in it.
func firstValue(b *bbolt.Bucket) (in *bbolt.Bucket, key, value []byte) {
	key, value = b.Cursor().First()
	if value == nil {
		return firstValue(b.Bucket(key))
	}
	return b, key, value
}

// cutValue returns the file with the first value of a kind cut short.
func cutValue(t *testing.T, raw []byte, k format.Kind) []byte {
	return changeStore(t, raw, func(tx *bbolt.Tx) error {
		in, key, value := firstValue(inCopy(tx, k.Path))
		return in.Put(key, bytes.Clone(value[:3]))
	})
}

// zeroRoot returns the file with zeros in the page that has a bucket or leads to all of it.
func zeroRoot(t *testing.T, raw []byte, path format.Path) []byte {
	t.Helper()
	db, err := openReadOnly(writeStore(t, raw))
	must(t, err)
	defer db.Close()
	raw = bytes.Clone(raw)
	must(t, db.View(func(tx *bbolt.Tx) error {
		page := inCopy(tx, path).Root()
		if bytes.Equal(path[0], format.HeadBucket) {
			page = tx.Cursor().Bucket().Root()
		}
		if page == 0 {
			return fmt.Errorf("%s has no page of its own", path)
		}
		clear(raw[page*pageBytes:][:pageBytes])
		return nil
	}))
	return raw
}

// verifyFile does what holdmail check does with a file. A file that is refused as damaged has that as its damage.
func verifyFile(t *testing.T, raw []byte) Checked {
	t.Helper()
	found, err := CheckFile(t.Context(), writeStore(t, raw), everyKindOptions())
	if errors.Is(err, storage.ErrDamaged) {
		return Checked{Damaged: []string{err.Error()}}
	}
	must(t, err)
	return found
}

func restoreFile(t *testing.T, raw []byte) (*Restoration, error) {
	r, err := PrepareRestore(t.Context(), writeStore(t, raw), filepath.Join(t.TempDir(), "holdmail.db"), everyKindOptions())
	if err == nil {
		err = r.Close()
	}
	return r, err
}

func salvageFile(t *testing.T, raw []byte) (counts []storage.Tally, lost []string) {
	t.Helper()
	path := writeStore(t, raw)
	done, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(what string) { lost = append(lost, what) })
	must(t, err)
	return done.Checked.Counts, lost
}

func TestNoDamageOfAnyKindGoesUnnoticed(t *testing.T) {
	raw := newEveryKind(t, 60)
	whole := verifyFile(t, raw)
	for _, k := range format.Kinds() {
		damaged := map[string][]byte{"a value": cutValue(t, raw, k)}
		for i := range k.Path {
			damaged[fmt.Sprintf("the page of %s", k.Path[i])] = zeroRoot(t, raw, k.Path[:i+1])
		}
		for what, raw := range damaged {
			t.Run(k.Name+"/"+what, func(t *testing.T) {
				if found := verifyFile(t, raw); len(found.Damaged) == 0 {
					t.Error("the check finds no damage")
				}
				if _, err := restoreFile(t, raw); !errors.Is(err, storage.ErrDamaged) {
					t.Errorf("PrepareRestore = %v, want %v", err, storage.ErrDamaged)
				}
				counts, lost := salvageFile(t, raw)
				if len(lost) == 0 && (!slices.Equal(counts, whole.Counts) || k.Role == format.DuringTransfer) {
					t.Errorf("Salvage names no loss, and has copied %v; want %v", counts, whole.Counts)
				}
			})
		}
	}
}

// The first bytes of a page say how many keys it has, and where they are.
func TestSalvageNamesWhatAChangedBitInAPageCosts(t *testing.T) {
	raw := newEveryKind(t, 20)
	whole := verifyFile(t, raw)
	s := mustOpenCopy(t, changeStore(t, raw, func(tx *bbolt.Tx) error { return tx.DeleteBucket(format.ChallengeBucket) }))
	defer s.Close()
	raw, err := os.ReadFile(s.file.Path())
	must(t, err)
	used := pagesInUse(t, s)
	for _, seed := range damageSeeds() {
		random := rand.New(rand.NewPCG(seed, 26))
		page, at := used[random.IntN(len(used))], []int{10, random.IntN(64), random.IntN(1024)}[seed%3]
		damaged := bytes.Clone(raw)
		damaged[page*pageBytes+at] ^= 1 << random.IntN(8)
		if counts, lost := salvageFile(t, damaged); len(lost) == 0 && !slices.Equal(counts, whole.Counts) {
			t.Errorf("seed %d, byte %d of page %d: Salvage names no loss, and has copied %v; want %v", seed, at, page, counts, whole.Counts)
		}
	}
}

// Nothing verifies the pages of a store that is open.
func TestCheckFindsAPageOfAnyKindThatIsLostLater(t *testing.T) {
	raw := changeStore(t, newEveryKind(t, 60), func(tx *bbolt.Tx) error { return tx.DeleteBucket(format.ChallengeBucket) })
	for _, k := range format.Kinds() {
		if k.Role == format.AboutStore || bytes.Equal(k.Path.Last(), format.ChallengeBucket) { // an open store has no challenges in its file
			continue
		}
		s := mustOpen(t, writeStore(t, raw), everyKindOptions())
		must(t, s.file.View(func(tx *layered.Tx) error {
			_, err := s.file.Space().File().WriteAt(make([]byte, pageBytes), int64(k.Path.Find(tx).Root())*pageBytes)
			return err
		}))
		if _, damaged := mustCheck(t, s); len(damaged) == 0 {
			t.Errorf("Check finds no damage without the first page of the %s", k.Name)
		}
	}
}

func TestAllToolsCountEveryKind(t *testing.T) {
	raw := newEveryKind(t, 3)
	want := "[{messages 6} {mailboxes 4} {webhook deliveries 3} {registered webhooks 3} {owners who remove mail 3} " +
		"{notes on mail to send on 3} {delivery policies 3} {OpenPayload DIDs 3} {OpenPayload aliases 0} {OpenPayload personas 0} " +
		"{OpenPayload messages and chunk sets 0} {OpenPayload envelopes and chunks 0} {other rows 3}]"
	r, err := restoreFile(t, raw)
	must(t, err)
	salvaged, lost := salvageFile(t, raw)
	for tool, counts := range map[string][]storage.Tally{"Verify": verifyFile(t, raw).Counts, "PrepareRestore": r.Counts, "Salvage": salvaged} {
		if got := fmt.Sprint(counts); got != want {
			t.Errorf("%s counts\n%s, want\n%s", tool, got, want)
		}
	}
	if len(lost) > 0 {
		t.Errorf("Salvage has lost %q", lost)
	}
}

// The tools know only the buckets in the table, and would drop any other without a word.
func TestEveryBucketHasAKind(t *testing.T) {
	paths := []string{writeStore(t, newEveryKind(t, 1))}
	fixtures, err := filepath.Glob("testdata/version*.gz")
	must(t, err)
	for _, name := range fixtures {
		paths = append(paths, unpack(t, filepath.Base(name), t.TempDir()))
	}
	for _, path := range paths {
		db, err := openReadOnly(path)
		must(t, err)
		must(t, db.View(func(tx *bbolt.Tx) error { return wantKinds(t, nil, tx.Cursor().Bucket()) }))
		must(t, db.Close())
	}
}

// wantKinds fails the test unless everything in b is the bucket of a kind, or leads to one.
func wantKinds(t *testing.T, path format.Path, b *bbolt.Bucket) error {
	return b.ForEach(func(name, value []byte) error {
		path := append(slices.Clip(path), name)
		switch {
		case len(path) == 1 && bytes.Equal(name, format.RedoBucket): // the tools take in its changes
		case slices.ContainsFunc(format.Kinds(), func(k format.Kind) bool { return slices.EqualFunc(k.Path, path, bytes.Equal) }):
		case value == nil && slices.ContainsFunc(format.Kinds(), func(k format.Kind) bool { return len(k.Path) > len(path) && bytes.Equal(k.Path[len(path)-1], name) }):
			return wantKinds(t, path, b.Bucket(name))
		default:
			t.Errorf("%s has no row in kinds()", path)
		}
		return nil
	})
}

func TestSalvageRefusesANewerVersion(t *testing.T) {
	path := writeStore(t, newEveryKind(t, 1))
	db, err := bbolt.Open(path, 0o600, boltOptions())
	must(t, err)
	err = updateHead(db, func(tx *layered.Tx) error { return tx.Bucket(format.HeadBucket).Put(format.SchemaKey, []byte("1000")) })
	must(t, errors.Join(err, db.Close()))
	if _, err := Salvage(t.Context(), path, path+".new", smallOptions(), func(string) {}); !errors.Is(err, format.ErrNewer) {
		t.Errorf("Salvage = %v, want %v", err, format.ErrNewer)
	}
}

// Without the marks, a migration that goes on would copy the mail again.
func TestSalvageKeepsTheMarksOnCopiedMail(t *testing.T) {
	path := writeStore(t, newEveryKind(t, 3))
	_, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(string) {})
	must(t, err)
	marked := 0
	for e, err := range mustOpen(t, path+".new", everyKindOptions()).Transfer().Copied(t.Context(), otherStore()) {
		must(t, err)
		marked += e.Copies
	}
	if marked != 3 {
		t.Errorf("%d messages are marked as copied, want 3", marked)
	}
}

func TestEveryKindHasACheck(t *testing.T) {
	for _, k := range format.Kinds() {
		if new(checker).checkOf(k) == nil {
			t.Errorf("the %s have neither a check in kinds() nor one in checkOf", k.Name)
		}
	}
}
