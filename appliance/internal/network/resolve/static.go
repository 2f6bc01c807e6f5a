package resolve

import (
	"context"
	"fmt"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/holdmail/holdmail/appliance/did"
)

// Key resolves did:key without network access.
type Key struct{}

// Resolve implements Resolver.
func (Key) Resolve(_ context.Context, id did.ID) (did.Document, error) { return did.KeyDocument(id) }

// JWK resolves did:jwk without network access.
type JWK struct{}

// Resolve implements Resolver.
func (JWK) Resolve(_ context.Context, id did.ID) (did.Document, error) { return did.JWKDocument(id) }

// isStatic reports whether id contains its document, or a hash of it, so that the
// document never changes.
func isStatic(id did.ID) bool {
	switch id.Method() {
	case "key", "jwk", "peer":
		return true
	}
	return false
}

// maxShortForms is the number of short forms that a Peer remembers, at a few hundred
// bytes each.
const maxShortForms = 10_000

// Peer resolves did:peer of the kinds 0, 2 and 4 without network access.
//
// The short form of a did:peer:4 is a hash of the long form, which contains the document.
// Peer can resolve the short form once it has resolved the long one. Since the hash is
// checked, a client cannot make it remember a wrong key. Above 10,000 short forms it
// forgets the one that was unused for longest.
type Peer struct{ keys *lru.Cache[did.ID, did.Key] } // keys has the key of each short form

// NewPeer returns a Peer that knows no short forms.
func NewPeer() *Peer {
	keys, err := lru.New[did.ID, did.Key](maxShortForms)
	if err != nil {
		panic("resolve: " + err.Error()) // only a size below 1 is an error
	}
	return &Peer{keys}
}

// Resolve implements Resolver.
func (p *Peer) Resolve(_ context.Context, id did.ID) (did.Document, error) {
	if id.IsShort() {
		key, ok := p.keys.Get(id)
		if !ok {
			return did.Document{}, fmt.Errorf("%w: the long form of this did:peer:4 was not seen", ErrNotFound)
		}
		return did.Document{ID: string(id), SigningKey: key}, nil
	}
	doc, err := did.PeerDocument(id)
	if short := id.Canonical(); err == nil && short != id {
		p.keys.Add(short, doc.SigningKey)
	}
	return doc, err
}
