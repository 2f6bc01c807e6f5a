package readcmd

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/resolve"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
)

// webTimeout is how long the lookup of a did:web may take without Tor.
const webTimeout = 15 * time.Second

// passing is the error of a lookup that a later one may not have.
type passing struct{ error }

// Unwrap returns the underlying error.
func (p passing) Unwrap() error { return p.error }

// errPutOff means that a read could look up a sender, and leaves that to a later one.
var errPutOff error = passing{letter.ErrNotLookedUp}

// mayPass reports whether a letter that has not opened because of err may open at another try.
func mayPass(err error) bool {
	if _, ok := errors.AsType[passing](err); ok {
		return true
	}
	_, onDisk := errors.AsType[*fs.PathError](err)
	return onDisk && !errors.Is(err, fs.ErrNotExist)
}

// directory looks up senders as the flags of a read allow. It is safe for concurrent use.
type directory struct {
	flags   Read
	network transport.Network
	relays  atomic.Pointer[[]string] // the owner's, which may change during --follow
}

func (r Read) newDirectory(c collector) *directory {
	d := &directory{flags: r, network: c.Network}
	d.relays.Store(&c.relays)
	return d
}

// refusal returns nil if the flags allow the lookup of id.
func (d *directory) refusal(id did.ID) error {
	switch {
	case id.Method() == "peer": // party refuses it without a request
		return nil
	case d.flags.Offline:
		return errPutOff
	case id.Method() != "cid" && !d.flags.LookUp:
		// A Gatekeeper has each did:cid itself. For other methods it may ask a host that the sender has chosen.
		return letter.ErrNotLookedUp
	}
	return nil
}

// party returns the keys of a sender. Its error is passing, unless the node or the host has said that there are no such
// keys, or the host is one that this machine does not call.
func (d *directory) party(ctx context.Context, id did.ID) (party did.Party, err error) {
	all := transport.Directory{Network: d.network, Gatekeeper: d.flags.Gatekeeper, Own: *d.relays.Load(), Private: d.flags.Private}
	if id.Method() == "web" {
		party, err = resolve.Parties{Web: pageAsOutage{all}, Timeout: all.RuleFor("https://host.invalid").Extend(webTimeout)}.Party(ctx, id)
	} else {
		party, err = all.Party(ctx, id)
	}
	isForbidden := errors.Is(err, resolve.ErrUnreachable) && !transport.MayWorkLater(err)
	if err == nil || isForbidden || errors.Is(err, resolve.ErrNotFound) {
		return party, err
	}
	return party, passing{err}
}

// pageAsOutage is a resolve.Getter that takes a page, or a temporary redirect, for an outage. A proxy answers so while the
// host behind it is down.
type pageAsOutage struct{ resolve.Getter }

// Get implements resolve.Getter.
func (g pageAsOutage) Get(ctx context.Context, from egress.Endpoint, mediaTypes string, accept func(document []byte) error) error {
	err := g.Getter.Get(ctx, from, mediaTypes, func(document []byte) error {
		err := accept(document)
		if err != nil && !json.Valid(document) {
			return errors.New("its host answered with a page that is not a DID document")
		}
		return err
	})
	if f, ok := errors.AsType[*egress.Failure](err); ok {
		switch f.Status {
		case http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect:
			return errors.New("its host redirects for now, and redirects are not followed")
		}
	}
	return err
}
