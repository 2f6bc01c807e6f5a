package didcrypt

import (
	"fmt"
	"slices"
	"strings"
	"uuid"

	"github.com/holdmail/holdmail/appliance/did"
)

const (
	forwardType = "https://didcomm.org/routing/2.0/forward"
	maxForwards = 3
)

var errLongRoute = because(ErrRoute, "it leads through more than three mediators")

type forwardBody struct {
	Next string `json:"next"` // a DID or a key id
}

// hop is a mediator that opens one forward.
type hop struct {
	name string // its DID or key id, as the mediator before it knows it
	did  did.ID
	keys []did.AgreementKey
}

// Wrap returns the http or https URL that a route of the recipient leads to, and what to post there: the
// envelope inside a forward for each mediator, of which there may be three. Without a mediator that is the
// envelope itself. Wrap does not check whether the URL is safe to request.
//
// Its errors are ErrRoute, ErrNoKey and the errors of lookup.
func Wrap(envelope []byte, to did.ID, route did.Route, lookup Lookup) (url string, wrapped []byte, err error) {
	url, hops, err := follow(route, lookup, maxForwards)
	if err != nil {
		return "", nil, err
	}
	if len(hops) > maxForwards {
		return "", nil, errLongRoute
	}
	next := string(to)
	for _, h := range slices.Backward(hops) {
		if envelope, err = h.forward(envelope, next); err != nil {
			return "", nil, fmt.Errorf("its mediator: %w", err)
		}
		next = h.name
	}
	return url, envelope, nil
}

// follow returns the URL at the end of a route, and the mediators from there to the recipient. It follows at
// most depth endpoints that are DIDs.
func follow(route did.Route, lookup Lookup, depth int) (url string, hops []hop, err error) {
	switch {
	case len(route.RoutingKeys) > maxForwards:
		err = errLongRoute
	case isHTTP(route):
		url = route.URI
	case !isMediator(route):
		err = fmt.Errorf("%w: %+.60q is not an http or https URL", ErrRoute, route.URI)
	case depth == 0:
		err = errLongRoute
	default:
		url, hops, err = followMediator(route, lookup, depth-1)
	}
	if err != nil {
		return "", nil, err
	}
	for _, name := range route.RoutingKeys {
		h, err := routingHop(name, lookup)
		if err != nil {
			return "", nil, err
		}
		hops = append(hops, h)
	}
	return url, hops, nil
}

// followMediator is like follow for the DID in route.URI, and ignores the routing keys of route.
func followMediator(route did.Route, lookup Lookup, depth int) (url string, hops []hop, err error) {
	mediator, err := lookUpMediator(route.URI, lookup)
	if err != nil {
		return "", nil, err
	}
	i := slices.IndexFunc(mediator.Routes, func(r did.Route) bool { return isHTTP(r) || isMediator(r) })
	if i < 0 {
		return "", nil, because(ErrRoute, "its mediator has no http or https endpoint")
	}
	url, hops, err = follow(mediator.Routes[i], lookup, depth)
	// A relay without keys, such as holdmail, takes the envelope itself. A mediator that is also the first
	// routing key expects one forward.
	if len(mediator.Agreement) > 0 && (len(route.RoutingKeys) == 0 || !owns(mediator.ID, route.RoutingKeys[0])) {
		hops = append(hops, hop{string(mediator.ID), mediator.ID, mediator.Agreement})
	}
	return url, hops, err
}

// routingHop returns the mediator that an entry of routingKeys names.
func routingHop(name string, lookup Lookup) (hop, error) {
	mediator, err := lookUpMediator(name, lookup)
	if err != nil {
		return hop{}, err
	}
	if key, ok := mediator.AgreementKey(name); ok {
		key.ID = name // the mediator knows its key by this spelling
		return hop{name, mediator.ID, []did.AgreementKey{key}}, nil
	}
	// A did:key is often named by its Ed25519 key.
	_, signing := mediator.SigningKey(name)
	if signing || name == string(mediator.ID) {
		return hop{name, mediator.ID, mediator.Agreement}, nil
	}
	return hop{}, because(ErrRoute, "a routing key is not in the document of its mediator")
}

func lookUpMediator(name string, lookup Lookup) (did.Party, error) {
	id, err := did.OfKeyID(name)
	if err != nil {
		return did.Party{}, because(ErrRoute, "a mediator is not named by a DID")
	}
	mediator, err := lookup(id)
	if err != nil {
		return did.Party{}, fmt.Errorf("looking up its mediator: %w", err)
	}
	return mediator, nil
}

// forward returns an envelope that asks the mediator to pass envelope on to next.
func (h hop) forward(envelope []byte, next string) ([]byte, error) {
	body, err := encode(forwardBody{next})
	if err != nil {
		return nil, err
	}
	return anoncryptFor(Message{
		ID: uuid.NewV4().String(), Type: forwardType, To: []string{string(h.did)}, Body: body,
		Attachments: []Attachment{{MediaType: MediaType, Content: envelope, JSON: true}}, // Veramo reads no base64 here
	}, header{}, h.keys)
}

// forwardedTo returns the envelope in a forward whose next recipient is id. It returns nil for any other message,
// and for a forward that has not exactly one attachment.
func (m Message) forwardedTo(id did.ID) []byte {
	if m.Type != forwardType || len(m.Attachments) != 1 {
		return nil
	}
	body, err := decode[forwardBody](m.Body, "the body")
	if err != nil || !owns(id, body.Next) {
		return nil
	}
	return m.Attachments[0].Content
}

func isHTTP(r did.Route) bool {
	scheme, _, _ := strings.Cut(r.URI, "://")
	return strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https")
}

func isMediator(r did.Route) bool { return strings.HasPrefix(r.URI, "did:") }
