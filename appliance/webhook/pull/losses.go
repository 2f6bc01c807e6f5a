package pull

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// Losses are the requests that a relay has rejected or let expire, or that will expire soon. A relay counts them until 90
// days after the last one. An older relay reports only TurnedAway, and forgets it after a week.
type Losses struct {
	TurnedAway []TurnedAway
	Expired    []Expired
	Expiring   status.Expiring
}

// TurnedAway counts the requests to a hook that the relay has rejected with one status, and has not kept.
type TurnedAway struct {
	Hook   string // its name
	Status int    // 413, 429 or 503
	Count  int64
	Last   time.Time
}

// Expired counts the deliveries of a hook that the relay has accepted, and that have expired there unfetched.
type Expired struct {
	Hook string // its name
	status.Loss
}

// Losses is like Status, and also returns the losses of some hooks.
func (r *Relay) Losses(ctx context.Context, hooks []Hook) (RelayStatus, Losses, error) {
	type counted struct {
		Hook   string `json:"hook"`
		Status int    `json:"status"`
		Count  int64  `json:"count"`
		Last   int64  `json:"last"` // Unix milliseconds
	}
	var answer struct {
		RelayStatus
		TurnedAway []counted       `json:"turnedAway"`
		Expired    []counted       `json:"expired"`
		Expiring   status.Expiring `json:"expiring"`
		MaxBatch   int64           `json:"maxBatch"`
		MaxItems   int64           `json:"maxItems"` // only Conch's format has it
	}
	err := r.call(ctx, call{method: http.MethodGet, path: "/relay/v1/status", read: decode(&answer)})
	hasConchsFormat := answer.MaxItems > 0
	isRefusedByConch := errors.Is(err, ErrToken) && r.isConch(ctx)
	if hasConchsFormat || isRefusedByConch {
		return RelayStatus{}, Losses{}, errConch
	}
	if err != nil {
		return answer.RelayStatus, Losses{}, err
	}
	r.maxBatch.Store(answer.MaxBatch)
	names := make(map[string]string, len(hooks))
	for _, h := range hooks {
		names[h.hash()] = h.Name
	}
	losses := Losses{Expiring: answer.Expiring}
	for _, c := range answer.TurnedAway {
		if name, known := names[c.Hook]; known {
			losses.TurnedAway = append(losses.TurnedAway, TurnedAway{name, c.Status, c.Count, timeOfLoss(c.Last)})
		}
	}
	for _, c := range answer.Expired {
		if name, known := names[c.Hook]; known && c.Count > 0 {
			losses.Expired = append(losses.Expired, Expired{name, status.Loss{Count: c.Count, Last: timeOfLoss(c.Last)}})
		}
	}
	return answer.RelayStatus, losses, nil
}

// timeOfLoss converts a timestamp from the relay, clamped to a range that JSON can encode.
func timeOfLoss(unixMilli int64) time.Time {
	const year9000 = 221_845_392_000_000
	return time.UnixMilli(min(max(unixMilli, 0), year9000))
}

// Reason says why the relay has turned the requests away.
func (t TurnedAway) Reason() string {
	switch t.Status {
	case http.StatusRequestEntityTooLarge:
		return "they were too large"
	case http.StatusTooManyRequests:
		return "too many came in a minute"
	default:
		return "it had no room for them, or could not store them"
	}
}

// logLosses logs the losses that are new since the last report. It remembers the newest times in this report, not the
// maximum over all reports, because the relay's clock may be set back.
func (r *reporter) logLosses(losses Losses) {
	var turnedAway, expired status.Loss
	for _, t := range losses.TurnedAway {
		if t.Last.After(r.status.LastTurnedAway) {
			r.log.Warn("the relay has refused requests: "+t.Reason(), "hook", t.Hook, "status", t.Status, "requests", t.Count, "last", t.Last)
		}
		turnedAway = turnedAway.Plus(status.Loss{Last: t.Last})
	}
	for _, e := range losses.Expired {
		if e.Last.After(r.status.LastExpired) {
			r.log.Warn("deliveries have expired at the relay before they were fetched", "hook", e.Hook, "deliveries", e.Count, "last", e.Last)
		}
		expired = expired.Plus(e.Loss)
	}
	if len(losses.TurnedAway) > 0 {
		r.status.LastTurnedAway = turnedAway.Last
	}
	if len(losses.Expired) > 0 {
		r.status.LastExpired = expired.Last
	}
}
