package bolt

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// withKnownOwners calls f in a transaction. The function record reports whether an owner is remembered after a removal.
func withKnownOwners(t *testing.T, f func(r *knownOwners, record func(name string, from format.Share) bool)) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	must(t, s.Close())
	db, err := bbolt.Open(s.file.Path(), 0o600, boltOptions())
	must(t, err)
	defer db.Close()
	err = layered.Update(db, func(tx *layered.Tx) error {
		r := &knownOwners{format.TreeOf(tx, format.OwnerBucket), time.Hour, &ownerCounts{}}
		f(r, func(name string, from format.Share) bool {
			if err := r.removed(format.OwnerOf(name), from); err != nil {
				t.Error(err)
			}
			o := format.OwnerOf(name)
			return r.owners.Get(o[:]) != nil
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Reading the owners deletes a damaged entry, so one that stays shows that they were not read.
func TestTheKnownOwnersAreReadOnlyIfOneMayBeForgotten(t *testing.T) {
	withKnownOwners(t, func(r *knownOwners, record func(string, format.Share) bool) {
		record("ann", format.FromOnion)
		damaged := format.OwnerOf("damaged")
		if err := r.owners.Put(damaged[:], []byte("x")); err != nil {
			t.Error(err)
		}
		r.age += forgottenAfter - time.Second
		if !record("bob", format.FromOnion) || r.owners.Get(damaged[:]) == nil {
			t.Error("want bob remembered without reading the others")
		}
		r.age += time.Second
		if !record("cid", format.FromOnion) || r.owners.Get(damaged[:]) != nil || r.counts.all != 2 {
			t.Errorf("%d owners are counted after ann was forgotten, want bob and cid only", r.counts.all)
		}
	})
}

func TestTheCapsOfTheKnownOwnersAreExact(t *testing.T) {
	withKnownOwners(t, func(r *knownOwners, record func(string, format.Share) bool) {
		fill := func(prefix string, from format.Share) (n int) {
			for n <= maxOwners && record(fmt.Sprint(prefix, n), from) {
				n++
			}
			return n
		}
		if n := fill("onion", format.FromOnion); n != maxOwnersPerSource {
			t.Errorf("%d owners of one source, want %d", n, maxOwnersPerSource)
		}
		r.age += time.Hour
		r.counts = &ownerCounts{} // a restart does the same
		if n, want := fill("other", 0), maxOwners-maxOwnersPerSource; n != want {
			t.Errorf("%d other owners, want %d", n, want)
		}
		r.age += forgottenAfter - time.Hour
		if n := fill("late", 0); n != maxOwnersPerSource {
			t.Errorf("%d owners in the place of forgotten ones, want %d", n, maxOwnersPerSource)
		}
	})
}
