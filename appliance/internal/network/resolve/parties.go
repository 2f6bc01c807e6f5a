package resolve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// ErrNotAsked means that the document of a DID is on the network, and that Parties may not ask for it.
var ErrNotAsked = errors.New("the DID was not looked up")

// Parties looks up the keys and routes of DIDs, for sending and opening messages. It has no cache. The zero
// Parties makes no requests, and knows only the DIDs that contain their documents.
type Parties struct {
	Web        Getter        // fetches the documents of did:web; may be nil
	Gatekeeper *Gatekeeper   // resolves the remaining methods; may be nil
	Timeout    time.Duration // limits a lookup; the default is 15 seconds
}

// Party returns the keys and routes of id. Its errors are ErrNotAsked, ErrNotFound, ErrUnreachable, and the errors of
// did.ID.Party for a damaged DID. ErrUnreachable comes with errors.ErrUnsupported if the Gatekeeper is a relay without a node.
func (p Parties) Party(ctx context.Context, id did.ID) (did.Party, error) {
	party, err := id.Party()
	if !errors.Is(err, did.ErrElsewhere) {
		return party, err
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(p.Timeout, serviceTimeout))
	defer cancel()
	document, err := p.document(ctx, id)
	if err != nil {
		return did.Party{}, err
	}
	if party, err = did.ParseParty(document, id); err != nil {
		return did.Party{}, fmt.Errorf("%w: %w", ErrNotFound, err)
	}
	return party, nil
}

func (p Parties) document(ctx context.Context, id did.ID) ([]byte, error) {
	switch {
	case id.IsShort():
		return nil, fmt.Errorf("%w: this did:peer is only a hash, and its long form is needed, which its owner can give you", ErrNotFound)
	case isStatic(id):
		return nil, fmt.Errorf("%w: this kind of did:peer does not contain its keys: ask its owner for a did:peer:2, or the long form of a did:peer:4", ErrNotFound)
	case id.Method() == "web" && p.Web != nil:
		return webDocument(ctx, p.Web, id)
	case id.Method() != "web" && p.Gatekeeper != nil:
		return p.Gatekeeper.ownDocument(ctx, id)
	}
	return nil, ErrNotAsked
}
