package client

import (
	"encoding/json"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// maxLosses is the largest count of losses that the client believes.
const maxLosses = 1 << 40

// WithLosses returns a copy of c whose fetches and policy reports also ask what the owner has lost at the relay. Such a
// call runs found at most once, and not at all if the relay does not say or its answer is invalid. The counts are
// cumulative and not negative. A time that is not plausible is zero.
func (c *Client) WithLosses(found func(status.Losses)) *Client {
	asking := *c
	asking.losses = &lossReceiver{found}
	return &asking
}

// lossReceiver takes the member "losses" of an answer. A nil one ignores it.
type lossReceiver struct{ found func(status.Losses) }

// receive ignores an invalid member, which must not keep the owner from its mail.
func (r *lossReceiver) receive(member json.RawMessage) {
	var answer struct{ Expired, Refused *status.Loss }
	if r == nil || json.Unmarshal(member, &answer) != nil || !isValidLoss(answer.Expired) || !isValidLoss(answer.Refused) {
		return
	}
	r.found(status.Losses{Expired: withPlausibleTime(*answer.Expired), Refused: withPlausibleTime(*answer.Refused)})
}

func isValidLoss(l *status.Loss) bool { return l != nil && l.Count >= 0 && l.Count <= maxLosses }

func withPlausibleTime(l status.Loss) status.Loss {
	if l.Count == 0 || l.Last.Unix() <= 0 || l.Last.After(time.Now().AddDate(1, 0, 0)) {
		return status.Loss{Count: l.Count}
	}
	return status.Loss{Count: l.Count, Last: l.Last.UTC()}
}
