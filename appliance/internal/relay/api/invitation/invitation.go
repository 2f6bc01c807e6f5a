// Package invitation answers an invitation link with a page for a browser, or with the form's offer as JSON for a
// program. It decides which links get a form, and serves it at short links too.
//
// The form's script encrypts a message and deposits it as any sender does. The package never sees a message, and keeps
// no state. It does not know the page's URL either, because proxies change the peer, the host and the path of a request.
package invitation

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/network/unbase64"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// parameter matches the invitation in a query, without the punctuation that a chat may have added to the link. Package
// url would drop a damaged value.
var parameter = lazy.Regexp(`(?:^|&)_oob=((?:[\w+/-]|%2[BbFf])*)`)

// IsLink reports whether u is meant as an invitation link. The invitation may be damaged.
func IsLink(u *url.URL) bool { return parameter().MatchString(u.RawQuery) }

// Owners is the part of the list of owners that a Form needs.
type Owners interface {
	// Names reports whether id has a line of its own.
	Names(id did.ID) bool
}

// Form offers a form for the addresses on the list of owners, and for endpoints on loopback. If every address got one, a
// stranger could collect passwords at the owner's domain.
type Form struct {
	Owners      Owners // nil without a list
	UploadLimit int64  // of an envelope, in bytes
	Room        int64  // for the unread mail of one sender in one mailbox, in bytes
	// Lifetime returns how long the relay keeps the mail of an owner.
	Lifetime func(owner did.ID) time.Duration
	// TakesRawParts, if not nil, reports whether the last fetch of an owner has said that its reader takes raw parts.
	TakesRawParts func(ctx context.Context, owner did.ID) bool
	// Policies yields what an owner has set for itself and for its personas.
	Policies func(ctx context.Context, owner did.ID) iter.Seq2[storage.PolicyRecord, error]
}

// offer tells the script whom it may write to. The script does not parse the link, so it cannot find another address
// there than the one that was checked. Wallets read the key's id and the limits too, so those members are frozen.
type offer struct {
	To          did.ID   `json:"to"`
	KeyID       string   `json:"kid"`
	Key         []byte   `json:"key"`       // the public X25519 key
	Endpoints   []string `json:"endpoints"` // the script shows the form only at one of these URLs
	UploadLimit int64    `json:"uploadLimit"`
	Room        int64    `json:"room"`     // in bytes; 0 if the owner gets no parts
	Lifetime    float64  `json:"lifetime"` // of mail, in seconds
	RawParts    bool     `json:"rawParts"`
	Encodings   []string `json:"encodings"` // of a posted body
	// ShortLink is set in the page of a short link, which shows the form at the origin of any endpoint.
	ShortLink string `json:"shortLink,omitzero"`
}

// Serve answers a request for an invitation link with the form or its offer, or with the reason why the link has none.
func (f Form) Serve(w http.ResponseWriter, r *http.Request) error {
	party, err := inviterOf(r.URL)
	if err != nil {
		return serveReason(w, r, damaged)
	}
	o, why := f.offerOf(r.Context(), party)
	if why != "" {
		return serveReason(w, r, why)
	}
	return serveForm(w, r, o)
}

// offerOf returns the offer for an address, or the reason to refuse it.
func (f Form) offerOf(ctx context.Context, party did.Party) (offer, reason) {
	i := slices.IndexFunc(party.Agreement, func(k did.AgreementKey) bool { return k.Curve == did.X25519 && k.Key != nil })
	if i < 0 {
		return offer{}, needsWallet
	}
	endpoints := f.allowedEndpoints(party)
	if len(endpoints) == 0 {
		return offer{}, notOffered
	}
	key, owner := party.Agreement[i], party.ID.Canonical()
	return offer{
		To: party.ID, KeyID: key.ID, Key: key.Key.Bytes(), Endpoints: endpoints,
		UploadLimit: f.UploadLimit, Room: f.roomFor(ctx, owner), Lifetime: f.Lifetime(owner).Seconds(),
		RawParts: f.TakesRawParts != nil && f.TakesRawParts(ctx, owner), Encodings: []string{unbase64.Name, "gzip"},
	}, ""
}

// allowedEndpoints leaves out the endpoints of mediators, which need a second envelope around the first.
func (f Form) allowedEndpoints(party did.Party) (endpoints []string) {
	isListed := f.Owners != nil && f.Owners.Names(party.ID)
	for _, route := range party.Routes {
		if len(route.RoutingKeys) == 0 && (isListed || status.KindOf(route.URI) == status.ThisMachine) {
			endpoints = append(endpoints, route.URI)
		}
	}
	return endpoints
}

// IsOnLoopback reports whether an address gets a form without being on the list of owners.
func IsOnLoopback(id did.ID) bool {
	party, _ := id.Party() // after an error it has no routes
	return len(Form{}.allowedEndpoints(party)) > 0
}

// inviterOf returns the keys and endpoints in a link. They are empty if a wallet would have to look them up.
func inviterOf(link *url.URL) (did.Party, error) {
	found := parameter().FindStringSubmatch(link.RawQuery)
	if found == nil {
		return did.Party{}, errors.New("the link has no invitation")
	}
	encoded, _ := url.PathUnescape(found[1]) // the pattern matches only valid escapes
	text, err := base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_").Replace(encoded))
	if err != nil {
		return did.Party{}, err
	}
	var message struct {
		From did.ID `json:"from"`
	}
	if err := json.Unmarshal(text, &message); err != nil {
		return did.Party{}, err
	}
	party, err := message.From.Party()
	if errors.Is(err, did.ErrElsewhere) {
		return did.Party{}, nil
	}
	return party, err
}
