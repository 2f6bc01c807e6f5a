// Package posting decides at which path of a DIDComm endpoint an envelope is posted, and whether the
// answer shows that it has arrived.
//
// It makes no connection, and does not know whether a wallet or a relay sends.
package posting

import (
	"errors"
	"net/http"
)

// Path is one of the two places that take envelopes. It is added to the path of the endpoint.
type Path string

const (
	// Endpoint is where standard DIDComm agents take envelopes.
	Endpoint Path = ""
	// Messages is where all relays take envelopes. Archon's older ones have no other path.
	Messages Path = "/api/v1/messages"
)

// ErrUnconfirmed means that a server answered with a 2xx status that does not show that it took the envelope.
var ErrUnconfirmed = errors.New("the answer confirms nothing")

// Receipt is the answer that has confirmed an envelope.
type Receipt struct {
	Answer
	// Direct reports that the endpoint itself takes envelopes, on evidence that is strong enough to
	// begin there the next time.
	Direct bool
}

// Send calls post for the path first and, if its answer leaves room for that, for the other path. It
// returns the Err of the more telling answer, or ErrUnconfirmed. It never posts again after a 5xx or
// without an answer, because the envelope may have arrived.
func Send(first Path, post func(Path) Answer) (Receipt, error) {
	a := try{first, post(first)}
	if a.confirms() {
		return a.receipt(), nil
	}
	if !a.allowsOther() {
		return Receipt{}, a.err()
	}
	b := try{first.other(), post(first.other())}
	if b.confirms() {
		return b.receipt(), nil
	}
	endpoint, messages := a, b
	if first == Messages {
		endpoint, messages = b, a
	}
	switch {
	// Some web servers answer every unknown path with an empty 200. This one does not, so its 200 counts.
	case messages.IsMissing() && endpoint.Err == nil && !endpoint.Denies():
		return Receipt{Answer: endpoint.Answer}, nil
	case messages.IsMissing():
		return Receipt{}, endpoint.err()
	case endpoint.IsMissing() || endpoint.Err == nil:
		return Receipt{}, messages.err()
	}
	return Receipt{}, b.err()
}

func (p Path) other() Path {
	if p == Endpoint {
		return Messages
	}
	return Endpoint
}

// try is an answer and the path that gave it.
type try struct {
	path Path
	Answer
}

// confirms reports whether the answer alone shows that the envelope has arrived.
func (t try) confirms() bool {
	switch {
	case t.Err != nil || t.Denies():
		return false
	case t.path == Messages:
		return len(t.IDs()) > 0
	}
	return t.Status == http.StatusAccepted || t.Status == http.StatusNoContent || t.isJSON()
}

// allowsOther reports whether the other path is tried after an answer that confirms nothing. A proxy that
// passes on only the paths below the endpoint answers the endpoint itself with a page, an empty 200 or a
// redirect, and Archon's gateway may ask for payment there.
func (t try) allowsOther() bool {
	return t.isWrongPath() || t.path == Endpoint && (t.Err == nil || t.Status/100 == 3 || t.Status == http.StatusPaymentRequired)
}

func (t try) receipt() Receipt { return Receipt{Answer: t.Answer, Direct: t.path == Endpoint} }

func (t try) err() error {
	if t.Err == nil {
		return ErrUnconfirmed
	}
	return t.Err
}
