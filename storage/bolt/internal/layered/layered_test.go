package layered

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

const keyCount = 24

func keyOf(n int) []byte { return fmt.Appendf(nil, "%02d", n) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// store is a file with an overlay, and with the records that have made the overlay.
type store struct {
	t       *testing.T
	db      *bbolt.DB
	file    *os.File
	over    *Overlay
	records [][]byte
}

func newStore(t *testing.T) *store {
	path := filepath.Join(t.TempDir(), "file")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, PageSize: pages.Size})
	must(t, err)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	t.Cleanup(func() { must(t, errors.Join(db.Close(), f.Close())) })
	return &store{t: t, db: db, file: f}
}

func (s *store) begin() *Tx {
	tx, err := Begin(s.db, s.over)
	must(s.t, err)
	s.t.Cleanup(func() { tx.Rollback() }) // Close would wait for it after a failure
	return tx
}

func (s *store) log(tx *Tx) {
	s.records = append(s.records, tx.Record())
	tx.Logged(func(o *Overlay) { s.over = o })
	must(s.t, tx.Rollback())
}

// commit commits tx with its overlay, and checks that MaxPages is enough for that.
func (s *store) commit(tx *Tx) (repaired int) {
	s.t.Helper()
	limit, isPromised := tx.MaxPages(), !tx.needsCommit
	repaired, err := tx.ToFile(s.file)
	must(s.t, err)
	must(s.t, new(Durable).Commit(tx))
	stats := tx.bolt.Stats()
	if got := stats.GetPageCount(); got > limit && isPromised {
		s.t.Fatalf("the commit took %d pages, and MaxPages is %d", got, limit)
	}
	s.over, s.records = nil, nil
	return repaired
}

func (s *store) want(o *Overlay, m *model) {
	s.t.Helper()
	must(s.t, View(s.db, o, func(tx *Tx) error {
		m.wantTree(s.t, tx.Top())
		return nil
	}))
}

// replay continues as after a crash.
func (s *store) replay(m *model) {
	top, err := overlay.Replay(s.records)
	must(s.t, err)
	st, err := s.file.Stat()
	must(s.t, err)
	f := pages.Open(s.file, st.Size())
	states, err := f.States()
	must(s.t, err)
	m.wantPages(s.t, f, states[0].Root.With(top))
	replayed := NewOverlay(int(states[0].Commit), top)
	s.want(replayed, m)
	s.over = replayed
	tx := s.begin()
	tx.NeedCommit()
	s.commit(tx)
}

// change makes one change to both, and wants the error that bbolt has for it.
func change(t *testing.T, random *rand.Rand, tx *Tx, m *model) {
	tree, depth := tx.Top(), 0
	for ; depth < 3 && random.IntN(depth*depth+8) < 7-2*depth; depth++ {
		buckets := slices.DeleteFunc(m.keys(), func(key string) bool { return !m.entries[key].isBucket() })
		if len(buckets) == 0 {
			break
		}
		key := buckets[random.IntN(len(buckets))]
		tree, m = tree.Bucket([]byte(key)), m.entries[key]
	}
	key, op := keyOf(random.IntN(keyCount)), random.IntN(20)
	if depth == 0 { // it has only a few buckets
		key, op = keyOf(random.IntN(2)), 16+random.IntN(30)/29*2
	}
	var got, want error
	old := m.entries[string(key)]
	next := old
	switch {
	case op < 10:
		value := bytes.Repeat([]byte{byte(random.Int())}, []int{0, 10, 300, 1000, 2100, 5000}[random.IntN(6)])
		if got, next = tree.Put(key, value), (&model{value: value}); old.isBucket() {
			want = berrors.ErrIncompatibleValue
		}
	case op < 16:
		if got, next = tree.Delete(key), nil; old.isBucket() {
			want = berrors.ErrIncompatibleValue
		}
	case op < 18:
		_, got = tree.CreateBucket(key)
		if next = newBucket(); old.isBucket() {
			want = berrors.ErrBucketExists
		} else if old != nil {
			want = berrors.ErrIncompatibleValue
		}
	case op < 19:
		if got, next = tree.DeleteBucket(key), nil; old == nil {
			want = berrors.ErrBucketNotFound
		} else if !old.isBucket() {
			want = berrors.ErrIncompatibleValue
		}
	default:
		m.sequence = random.Uint64N(3)
		got = tree.SetSequence(m.sequence)
	}
	switch {
	case !errors.Is(got, want):
		t.Fatalf("change %d of %q in %q: got %v, want %v", op, key, tree.Name(), got, want)
	case want != nil:
	case next == nil:
		delete(m.entries, string(key))
	default:
		m.entries[string(key)] = next
	}
}

func TestAFileWithAnOverlayIsAPlainMap(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s, m, random := newStore(t), newBucket(), rand.New(rand.NewPCG(seed, 1))
			for range 150 {
				tx, next, earlier := s.begin(), m.clone(), s.over
				for range 1 + random.IntN(12) {
					change(t, random, tx, next)
				}
				next.wantTree(t, tx.Top())
				switch end := random.IntN(10); {
				case end < 2:
					must(t, tx.Rollback())
					next = m
				case end < 3 || tx.Record() == nil:
					s.commit(tx)
					s.want(earlier, next) // a reader has taken it before the commit
				default:
					s.log(tx)
					s.want(earlier, m)
				}
				if m = next; random.IntN(15) == 0 {
					s.replay(m)
				}
				s.want(s.over, m)
			}
		})
	}
}

func longKey(n, length int) []byte { return fmt.Appendf(nil, "%06d%0*d", n, length, 0) }

// newTree returns a store with a tree of several levels in the bucket 00, and what that has.
func newTree(t *testing.T, keys, keyBytes, valueBytes int) (*store, map[string][]byte) {
	s, all := newStore(t), map[string][]byte{}
	must(t, Update(s.db, func(tx *Tx) error {
		tree, err := tx.Top().CreateBucket(keyOf(0))
		tree.Fill(0.95)
		for n := range keys {
			all[string(longKey(n*2, keyBytes))] = make([]byte, valueBytes)
			err = errors.Join(err, tree.Put(longKey(n*2, keyBytes), make([]byte, valueBytes)))
		}
		return err
	}))
	return s, all
}

// Removals in a row make bbolt join leaves and branches, and large values make it split them.
func TestACommitNeedsOnlyTheCopiedPagesAndMaxPages(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 2))
		keys, keyBytes := 150, []int{30, 500}[seed%2]
		s, want := newTree(t, keys, keyBytes, []int{20, 400, 1100}[seed%3])
		for round := range 5 {
			tx := s.begin()
			tree := tx.Bucket(keyOf(0))
			for range 1 + random.IntN(4) {
				from, isRemoval, size := random.IntN(2*keys), random.IntN(3) > 0, []int{0, 1000, 2040, 4100}[random.IntN(4)]
				for n := range 1 + random.IntN(40) {
					key := longKey(from+n, keyBytes)
					if delete(want, string(key)); isRemoval {
						must(t, tree.Delete(key))
						continue
					}
					want[string(key)] = make([]byte, size*(n%2))
					must(t, tree.Put(key, want[string(key)]))
				}
			}
			if tx.Record() == nil {
				s.commit(tx)
				continue
			}
			s.log(tx)
			if err := s.commitWithoutPages(); err != nil {
				t.Fatalf("seed %d, round %d: %v", seed, round, err)
			}
		}
		must(t, View(s.db, nil, func(tx *Tx) error {
			return tx.Bucket(keyOf(0)).ForEach(func(k, v []byte) error {
				if value, ok := want[string(k)]; !ok || !bytes.Equal(v, value) {
					return fmt.Errorf("seed %d: got %.6s with %d bytes, want %d (%v)", seed, k, len(v), len(value), ok)
				}
				delete(want, string(k))
				return nil
			})
		}))
		if len(want) > 0 {
			t.Fatalf("seed %d: %d keys are missing", seed, len(want))
		}
	}
}

// commitWithoutPages commits the overlay while all pages but the first two are zeros. It then puts back those that the
// commit has not written.
func (s *store) commitWithoutPages() (err error) {
	tx := s.begin()
	whole, zeros := make([]byte, tx.Size()), make([]byte, tx.Size())
	_, err = s.file.ReadAt(whole, 0)
	must(s.t, err)
	_, err = s.file.WriteAt(zeros[2*pages.Size:], 2*pages.Size)
	must(s.t, err)
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the commit has read a page without a copy: %v", p)
		}
	}()
	copied := tx.over.copies.Len()
	if repaired := s.commit(tx); repaired == 0 || repaired > copied {
		return fmt.Errorf("got %d repaired pages, want up to %d", repaired, copied)
	}
	now := make([]byte, len(whole))
	_, err = s.file.ReadAt(now, 0)
	must(s.t, err)
	for at := 2 * pages.Size; at < len(now); at += pages.Size {
		page := now[at:][:pages.Size]
		if bytes.Equal(page[:16], zeros[:16]) {
			copy(page, whole[at:])
			continue
		}
		at += int(page[12]) * pages.Size // its overflow
	}
	_, err = s.file.WriteAt(now, 0)
	return err
}

func TestWhatBboltWouldRefuseIsRefusedBeforeTheRecord(t *testing.T) {
	s, _ := newTree(t, 1, 1, 1)
	tx := s.begin()
	tree := tx.Bucket(keyOf(0))
	for want, key := range map[error][]byte{berrors.ErrKeyRequired: nil, berrors.ErrKeyTooLarge: make([]byte, bbolt.MaxKeySize+1)} {
		_, errCreate := tree.CreateBucket(key)
		if errPut := tree.Put(key, nil); !errors.Is(errPut, want) || !errors.Is(errCreate, want) {
			t.Errorf("got %v and %v, want %v", errPut, errCreate, want)
		}
	}
	if must(t, tree.Delete([]byte("missing"))); tx.Changed() {
		t.Errorf("got the record %x, want no change", tx.Record())
	}
	must(t, View(s.db, nil, func(tx *Tx) error {
		if err := tx.Bucket(keyOf(0)).Put(keyOf(1), nil); !errors.Is(err, berrors.ErrTxNotWritable) {
			t.Errorf("Put of a reader: got %v, want %v", err, berrors.ErrTxNotWritable)
		}
		return nil
	}))
}

func TestNoChangeFollowsACommitThatHasLeftOutTheOverlay(t *testing.T) {
	s, _ := newTree(t, 1, 1, 1)
	tx := s.begin()
	must(t, tx.Bucket(keyOf(0)).Put(keyOf(1), nil))
	s.log(tx)
	must(t, s.db.Update(func(*bbolt.Tx) error { return nil }))
	if _, err := Begin(s.db, s.over); !errors.Is(err, errBypassed) {
		t.Errorf("got %v, want %v", err, errBypassed)
	}
}
