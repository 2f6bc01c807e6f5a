package outbound

import (
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"slices"

	"github.com/google/uuid"

	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/internal/verdict"
	"github.com/holdmail/holdmail/appliance/mailbox"
)

// ErrUnconfirmed means that a relay has taken an envelope, but perhaps not for the recipient that it was sent for.
var ErrUnconfirmed = errors.New("the answer does not show that this recipient was accepted")

// receipt is a relay's answer to an envelope.
type receipt struct {
	IDs       []string `json:"ids"`       // nil from a standard agent, whose answer is only a status
	Recipient string   `json:"recipient"` // as in RecipientHeader, if the relay has obeyed that
}

// parseReceipt fails for anything else than a relay's JSON: a web server that answers every request with 200 has not
// accepted the envelope.
func parseReceipt(answer []byte) (r receipt, err error) {
	if json.Unmarshal(answer, &r) != nil || r.IDs == nil {
		return receipt{}, errNotRelay()
	}
	return r, nil
}

func errNotRelay() error {
	return &egress.Failure{Party: egress.Relay, Message: "the endpoint's answer is not a relay's"}
}

// messageIDs omits what does not look like an id. The endpoint may be a service in the network of this relay, and its
// answer is not for the client.
func (r receipt) messageIDs() []string {
	ids := slices.DeleteFunc(append([]string{}, r.IDs...), func(id string) bool { return !isID(id) })
	return ids[:min(len(ids), maxIDs)]
}

// isID reports whether text is a UUID in its usual form, as relays use it.
func isID(text string) bool {
	const length = 36
	return len(text) == length && uuid.Validate(text) == nil
}

// confirms reports whether the relay has accepted the envelope for this recipient by name.
func (r receipt) confirms(recipient string) bool {
	return r.Recipient != "" && r.Recipient == mailbox.ShortName(recipient) && len(r.IDs) > 0
}

// coversAll reports whether the relay has accepted the envelope for each of its recipients. Ids do not say whose they are.
func (r receipt) coversAll(packed []byte) bool {
	named, _ := mailbox.Recipients(packed, math.MaxInt) // the deposit has checked the envelope, and their number
	if r.IDs == nil {
		return len(named) <= 1
	}
	distinct := slices.Compact(slices.Sorted(slices.Values(r.IDs)))
	return len(slices.DeleteFunc(distinct, func(id string) bool { return id == "" })) >= max(len(named), 1)
}

// IsFinal reports whether a status usually refuses an envelope for good.
//
// Deprecated: A status alone ends no envelope, because a proxy may have answered. See egress.Failure.ByRelay.
func IsFinal(status int) bool {
	return status == http.StatusUnauthorized || status != http.StatusNotFound && verdict.MayEnd(status)
}
