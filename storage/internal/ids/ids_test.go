package ids_test

import (
	"crypto/rand"
	"crypto/sha256"
	"regexp"
	"testing"
	"uuid"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/storage/internal/ids"
)

func newNamer() (n ids.Namer) {
	rand.Read(n.Secret[:])
	return n
}

func ownerOf(name string) ids.Owner { return sha256.Sum256([]byte(name)) }

func TestSequenceOfAnID(t *testing.T) {
	version4 := regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)
	n := newNamer()
	rapid.Check(t, func(r *rapid.T) {
		q := rapid.Uint64Range(1, ids.Last).Draw(r, "sequence")
		mine, other := ownerOf(rapid.String().Draw(r, "owner")), ownerOf(rapid.String().Draw(r, "other"))
		id := n.ID(mine, q)
		if !version4.MatchString(id) {
			r.Fatalf("%s is not a version 4 UUID", id)
		}
		if got, ok := n.Sequence(mine, id); !ok || got != q {
			r.Fatalf("Sequence(%s) = %d, %v; want %d", id, got, ok, q)
		}
		if _, ok := n.Sequence(other, id); ok && other != mine {
			r.Fatalf("%s is also an id of another owner", id)
		}
		if _, ok := newNamer().Sequence(mine, id); ok {
			r.Fatalf("%s is also an id of another store", id)
		}
	})
}

func TestRandomUUIDIsNotAnID(t *testing.T) {
	n, o := newNamer(), ownerOf("ann")
	for range 10_000 {
		if _, ok := n.Sequence(o, uuid.NewV4().String()); ok {
			t.Fatal("Sequence accepts a random UUID")
		}
	}
}

// Wallets keep ids, so later versions must make and read the same ones.
func TestIDsStayTheSame(t *testing.T) {
	n := ids.Namer{Secret: sha256.Sum256([]byte("secret"))}
	if got := n.ID(ownerOf("ann"), 42); got != "3ae9a803-ba2e-4c58-9497-3e1e840d1b5b" {
		t.Errorf("ID = %s", got)
	}
}
