package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/ids"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

func TestStoreWithoutWebhooksHasNoPagesForThem(t *testing.T) {
	s := mustOpen(t, newStoreFile(t, true), smallOptions())
	err := s.viewPages(t, func(tx *bbolt.Tx) error {
		for _, name := range [][]byte{format.HookLogBucket, format.RegistrationBucket} {
			b := tx.Bucket(name).Stats()
			if pages := b.BranchPageN + b.LeafPageN + b.BranchOverflowN + b.LeafOverflowN; pages != 0 || b.InlineBucketN != 1 {
				t.Errorf("the bucket %q has %d pages", name, pages)
			}
		}
		if tx.Bucket(format.HeadBucket).Get(format.HookTotalsKey) != nil {
			t.Error("the file has totals of deliveries")
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestCallsThatChangeNothingDoNotWrite(t *testing.T) {
	bothWays(t, testCallsThatChangeNothingDoNotWrite)
}

func testCallsThatChangeNothingDoNotWrite(t *testing.T, o Options) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	a, b := storage.Hook(format.OwnerOf("a")), storage.Hook(format.OwnerOf("b"))
	if err := s.Hooks().Register(t.Context(), []storage.Hook{a, b}); err != nil {
		t.Fatal(err)
	}
	id := s.mustDeliver(t, []byte("one"), "a")
	if n, err := s.Hooks().Remove(t.Context(), []string{id}); n != 1 || err != nil {
		t.Fatal(n, err)
	}
	writes := s.countWrites(t, func() {
		if err := s.Hooks().Register(t.Context(), []storage.Hook{b, a, b}); err != nil {
			t.Fatal(err)
		}
		if n, err := s.Hooks().Remove(t.Context(), []string{id, "no id"}); n != 0 || err != nil {
			t.Fatal(n, err)
		}
		if _, _, err := s.Hooks().Reserve(); err != nil {
			t.Fatal(err)
		}
	})
	if writes != 0 {
		t.Errorf("%d commits and records, want none", writes)
	}
}

func TestRemovedDeliveriesFreeAllPages(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	for round := range 50 {
		var ids []string
		for i := range 20 {
			ids = append(ids, s.mustDeliver(t, make([]byte, 200+5000*(i%3)+100_000*(i%7)/6), fmt.Sprint("hook ", round, i)))
		}
		if n, err := s.Hooks().Remove(t.Context(), ids); n != len(ids) || err != nil {
			t.Fatal(n, err)
		}
	}
	err := s.viewPages(t, func(tx *bbolt.Tx) error {
		if n := tx.Bucket(format.HookLogBucket).Stats().KeyN; n != 0 {
			t.Errorf("%d keys are left", n)
		}
		return nil
	})
	if size := s.file.Space().Size(); size > 8<<20 || err != nil {
		t.Errorf("the file grew to %d bytes, %v", size, err)
	}
}

func TestFailedDeliveryDoesNotFailItsBatch(t *testing.T) {
	bothWays(t, testFailedDeliveryDoesNotFailItsBatch)
}

func testFailedDeliveryDoesNotFailItsBatch(t *testing.T, o Options) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
		s.beginOverlay(t)
		var same ids.Delivery
		tasks := make([]func(*txn) error, 6)
		for i := range tasks {
			id := s.deliveries.Next()
			if i == 1 {
				same = id
			}
			if i == 3 {
				id = same
			}
			tasks[i] = func(x *txn) error {
				if i%2 == 0 {
					_, err := x.mail.append(newAddition("ann", fmt.Append(nil, "message ", i)))
					return err
				}
				return x.hooks.add(id[:], newAddition("hook", fmt.Append(nil, "delivery ", i)))
			}
		}
		for i, err := range s.together(t, tasks...) {
			if errors.Is(err, errExists) != (i == 3) || (i != 3 && err != nil) {
				t.Errorf("task %d: %v", i, err)
			}
		}
		mail, errMail := s.Recount(t.Context())
		held, errHooks := s.Hooks().Recount(t.Context())
		if mail.Messages != 3 || held.Deliveries != 2 || errMail != nil || errHooks != nil {
			t.Errorf("the totals are %+v and %+v; %v, %v", mail, held, errMail, errHooks)
		}
	})
}

func TestLargeDelivery(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	sealed := make([]byte, 33<<20)
	for i := range sealed {
		sealed[i] = byte(i >> 10)
	}
	id := s.mustDeliver(t, sealed, "hook")
	if got, err := s.Hooks().Sealed(t.Context(), id); err != nil || !bytes.Equal(got, sealed) {
		t.Errorf("Sealed returned %d bytes, want the same %d: %v", len(got), len(sealed), err)
	}
	if n, err := s.Hooks().Remove(t.Context(), []string{id}); n != 1 || err != nil {
		t.Errorf("Remove = %d, %v", n, err)
	}
}

func TestHooksAreReadOnlyAfterAFailedWrite(t *testing.T) {
	bothWays(t, testHooksAreReadOnlyAfterAFailedWrite)
}

func testHooksAreReadOnlyAfterAFailedWrite(t *testing.T, o Options) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	var id string
	s := openFailing(t, path, o, 100, func(s *Store) { id = s.mustDeliver(t, []byte("kept"), "hook") })
	if _, err := s.deliver(t, []byte("lost"), "hook"); !errors.Is(err, storage.ErrReopening) {
		t.Errorf("Add on a failing disk: %v; want %v", err, storage.ErrReopening)
	}
	awaitReadOnly(t, s)
	if _, err := s.Hooks().Remove(t.Context(), []string{id}); !errors.Is(err, storage.ErrBroken) {
		t.Errorf("Remove on a failing disk: %v; want %v", err, storage.ErrBroken)
	}
	if err := s.Hooks().Register(t.Context(), []storage.Hook{{1}}); !errors.Is(err, storage.ErrBroken) {
		t.Errorf("Register on a failing disk: %v; want %v", err, storage.ErrBroken)
	}
	if sealed, err := s.Hooks().Sealed(t.Context(), id); string(sealed) != "kept" || err != nil {
		t.Errorf("Sealed = %q, %v", sealed, err)
	}
	var listed []string
	for k, err := range s.Hooks().List(t.Context(), "") {
		if err != nil {
			t.Fatal(err)
		}
		listed = append(listed, k.ID)
	}
	if len(listed) != 1 || listed[0] != id {
		t.Errorf("List yields %v; want %s", listed, id)
	}
}

func TestRecountFindsDamagedDeliveries(t *testing.T) {
	inTree := func(fn func(tree, ids.Delivery) error) func(*layered.Tx, ids.Delivery) error {
		return func(tx *layered.Tx, id ids.Delivery) error { return fn(tx.Bucket(format.HookLogBucket), id) }
	}
	for _, tt := range []struct {
		name   string
		damage func(*layered.Tx, ids.Delivery) error
	}{
		{"totals of the log are missing", func(tx *layered.Tx, _ ids.Delivery) error {
			return tx.Bucket(format.HeadBucket).Delete(format.HookTotalsKey)
		}},
		{"a registered hook is invalid", func(tx *layered.Tx, _ ids.Delivery) error {
			return tx.Bucket(format.RegistrationBucket).Put([]byte("x"), nil)
		}},
		{"totals of a hook are missing", inTree(func(b tree, _ ids.Delivery) error {
			return b.Delete(format.HookLayout.OwnerTotalsKey(format.OwnerOf("hook")))
		})},
		{"totals of a hook without deliveries", inTree(func(b tree, _ ids.Delivery) error {
			return b.Put(format.HookLayout.OwnerTotalsKey(format.OwnerOf("other")), format.EncodeTotals(storage.Totals{Bytes: 1, Messages: 1}))
		})},
		{"a record is missing", inTree(func(b tree, id ids.Delivery) error { return b.Delete(id[:]) })},
		{"a record is too short", inTree(func(b tree, id ids.Delivery) error { return b.Put(id[:], []byte("short")) })},
		{"a body is missing", inTree(func(b tree, id ids.Delivery) error { return b.DeleteBucket(format.BodyKey(id[:])) })},
		{"the first piece is missing", inTree(func(b tree, id ids.Delivery) error {
			return b.Bucket(format.BodyKey(id[:])).Delete(format.PieceKey(0))
		})},
		{"the last piece is missing", inTree(func(b tree, id ids.Delivery) error {
			return b.Bucket(format.BodyKey(id[:])).Delete(format.PieceKey(3))
		})},
		{"a piece has other bytes", inTree(func(b tree, id ids.Delivery) error {
			return b.Bucket(format.BodyKey(id[:])).Put(format.PieceKey(1), bytes.Repeat([]byte{1}, format.PieceBytes))
		})},
		{"an id is newer than the last one", inTree(func(b tree, _ ids.Delivery) error { return b.SetSequence(0) })},
		{"a key is too short", inTree(func(b tree, _ ids.Delivery) error { return b.Put([]byte("short"), []byte("x")) })},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
			text := s.mustDeliver(t, make([]byte, 100_000), "hook")
			id, _ := ids.ParseDelivery(text)
			if _, err := s.Recount(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.changePages(t, func(tx *layered.Tx) error { return tt.damage(tx, id) })
			if _, err := s.Recount(t.Context()); !errors.Is(err, storage.ErrDamaged) {
				t.Errorf("Store.Recount: %v; want %v", err, storage.ErrDamaged)
			}
			if _, err := s.Hooks().Recount(t.Context()); !errors.Is(err, storage.ErrDamaged) {
				t.Errorf("Hooks.Recount: %v; want %v", err, storage.ErrDamaged)
			}
		})
	}
}

// If any page is overwritten, Open refuses the file, or reading and writing return an error.
// They never panic and never return a part of a delivery.
func TestDamagedPagesOfDeliveries(t *testing.T) { bothWays(t, testDamagedPagesOfDeliveries) }

func testDamagedPagesOfDeliveries(t *testing.T, o Options) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, o)
	want := map[string][]byte{}
	for i := range 40 {
		if i == 37 {
			s.commitOverlay(t)
		}
		sealed := bytes.Repeat([]byte{byte('a' + i%26)}, 1+150*i)
		want[s.mustDeliver(t, sealed, fmt.Sprint("hook ", i%5))] = sealed
	}
	s.wantOverlay(t)
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	bad, refused := path+"-bad", 0
	for _, page := range pagesToDamage(raw) {
		damaged := bytes.Clone(raw)
		copy(damaged[page*pageBytes:], make([]byte, pageBytes))
		if err := sparsetest.WriteFile(bad, damaged); err != nil {
			t.Fatal(err)
		}
		s, err := Open(bad, o)
		if err != nil {
			refused++
			continue
		}
		for k, err := range s.Hooks().List(t.Context(), "") {
			if err != nil {
				break
			}
			sealed, err := s.Hooks().Sealed(t.Context(), k.ID)
			if err == nil && !bytes.Equal(sealed, want[k.ID]) {
				t.Errorf("page %d: a delivery of %d bytes was read as %d other bytes", page, len(want[k.ID]), len(sealed))
			}
		}
		s.deliver(t, []byte("new"), "hook 1") // may fail, but must not panic
		s.Close()
	}
	if refused == 0 {
		t.Error("Open refused no damaged file")
	}
}
