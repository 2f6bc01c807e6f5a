package pull

import (
	"context"
	"net/http"
	"time"
)

// TurnedAway counts the requests to a hook that the relay has answered with one error, and has not kept.
type TurnedAway struct {
	Hook   string // its name
	Status int    // 413, 429 or 503
	Count  int64
	Last   time.Time
}

// Report is like Status, and also returns what the relay has turned away for some hooks in the last week.
func (r *Relay) Report(ctx context.Context, hooks []Hook) (RelayStatus, []TurnedAway, error) {
	var answer struct {
		RelayStatus
		TurnedAway []struct {
			Hook   string `json:"hook"`
			Status int    `json:"status"`
			Count  int64  `json:"count"`
			Last   int64  `json:"last"` // Unix milliseconds
		} `json:"turnedAway"`
	}
	err := r.call(ctx, call{method: http.MethodGet, path: "/relay/v1/status", read: decode(&answer)})
	if err != nil || len(answer.TurnedAway) == 0 {
		return answer.RelayStatus, nil, err
	}
	names := make(map[string]string, len(hooks))
	for _, h := range hooks {
		names[h.hash()] = h.Name
	}
	var all []TurnedAway
	for _, t := range answer.TurnedAway {
		if name, known := names[t.Hook]; known {
			all = append(all, TurnedAway{name, t.Status, t.Count, time.UnixMilli(t.Last)})
		}
	}
	return answer.RelayStatus, all, nil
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

// logTurnedAway logs what it has not logged before.
func (p *Pull) logTurnedAway(all []TurnedAway) {
	logged := p.polls.turnedAway
	for _, t := range all {
		if t.Last.After(logged) {
			p.Log.Warn("the relay has refused requests: "+t.Reason(), "hook", t.Hook, "status", t.Status, "requests", t.Count, "last", t.Last)
		}
		if t.Last.After(p.polls.turnedAway) {
			p.polls.turnedAway = t.Last
		}
	}
}
