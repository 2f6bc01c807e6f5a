// Package readers remembers the mailboxes whose last fetch has said that its reader takes raw parts (docs/clients/parts.md).
//
// It may forget a mailbox, whose senders then use the form that every reader takes. It knows nothing of HTTP.
package readers

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage"
)

// A row has the hashes of some owners, the latest first. Anybody can make a mailbox, so the owners who are not on the list
// have one row of their own. All rows together have at most 130 KiB.
const (
	listedRows = 64
	rowOwners  = 128
	hashBytes  = 16
)

// Book keeps the mailboxes in the rows of a store, which relays may share. It is safe for concurrent use.
type Book struct {
	Rows storage.Rows
	// Lists reports whether an owner is on the list of owners. It is nil if there is no list.
	Lists func(owner did.ID) bool
	// IsOnLoopback reports whether an owner who is not on the list can have a form all the same.
	IsOnLoopback func(owner did.ID) bool
}

func (b Book) isListed(owner did.ID) bool { return b.Lists != nil && b.Lists(owner) }

// NoteFetch is like Note, and spares the store the mailboxes that can have no form.
func (b Book) NoteFetch(ctx context.Context, owner did.ID, takesRawParts bool) {
	if !b.isListed(owner) && !strings.HasPrefix(string(owner), "did:peer:") {
		return
	}
	takesRawParts = takesRawParts && (b.isListed(owner) || b.IsOnLoopback(owner))
	b.Note(ctx, owner, takesRawParts) // after a failure, the next fetch tries again
}

// TakesRawParts reports whether the last call of Note for the owner has said so. After an error it reports false.
func (b Book) TakesRawParts(ctx context.Context, owner did.ID) bool {
	key, hash := b.placeOf(owner)
	value, err := b.Rows.Get(ctx, key)
	return err == nil && slices.ContainsFunc(hashesIn(value), hash.isEqual)
}

// Note records what the reader of a fetch takes. It writes only if that has changed, and works on a full disk.
func (b Book) Note(ctx context.Context, owner did.ID, takesRawParts bool) error {
	key, hash := b.placeOf(owner)
	for {
		value, err := b.Rows.Get(ctx, key)
		unchanged := []storage.Row{{Key: key, Value: value}}
		if errors.Is(err, storage.ErrDamaged) { // only a file reports that
			value, unchanged = nil, nil
		} else if err != nil {
			return err
		}
		hashes := hashesIn(value)
		if slices.ContainsFunc(hashes, hash.isEqual) == takesRawParts {
			return nil
		}
		if takesRawParts {
			hashes = slices.Insert(hashes[:min(len(hashes), rowOwners-1)], 0, []byte(hash))
		} else {
			hashes = slices.DeleteFunc(hashes, hash.isEqual)
		}
		err = b.Rows.Change(ctx, storage.RowChange{Expect: unchanged, Set: []storage.Row{{Key: key, Value: slices.Concat(hashes...)}}, Frees: true})
		if !errors.Is(err, storage.ErrChanged) {
			return err
		}
	}
}

type ownerHash []byte

func (h ownerHash) isEqual(other []byte) bool { return bytes.Equal(h, other) }

func hashesIn(row []byte) [][]byte { return slices.Collect(slices.Chunk(row, hashBytes)) }

// placeOf returns the key of an owner's row, and its hash.
func (b Book) placeOf(owner did.ID) (key string, hash ownerHash) {
	sum := sha256.Sum256([]byte(owner))
	if b.isListed(owner) {
		return fmt.Sprint("#readers/", sum[hashBytes]%listedRows), sum[:hashBytes]
	}
	return "#readers/unlisted", sum[:hashBytes]
}
