package losses

import (
	"context"
	"encoding/hex"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// HookRefused counts a request to a registered hook that the relay has answered with 413, 429 or 503, and perhaps for lack
// of room. It ignores other statuses, and does not block.
func (r *Record) HookRefused(hook storage.Hook, status int, noRoom bool) {
	c := refusals(status, one(r.Now()))
	switch {
	case c == counts{}:
	case noRoom:
		r.tally.Add(ofHook(hook, c), total(allWebhooks, c))
	default:
		r.tally.Add(ofHook(hook, c))
	}
}

func refusals(status int, n count) (c counts) {
	switch status {
	case http.StatusRequestEntityTooLarge:
		c.TooLarge = n
	case http.StatusTooManyRequests:
		c.TooMany = n
	case http.StatusServiceUnavailable:
		c.Refused = n
	}
	return c
}

// OfHook is a kind of loss of one hook.
type OfHook struct {
	Hook   storage.Hook
	Status int // with which the requests were refused; 0 for deliveries that have expired
	status.Loss
}

// Hooks returns the losses of all hooks, in no order.
func (r *Record) Hooks(ctx context.Context) (all []OfHook, err error) {
	r.updateBriefly(ctx)
	records, err := r.tally.All(ctx, hooks)
	for key, record := range records {
		name, _ := hex.DecodeString(strings.TrimPrefix(key, hooks))
		if len(name) != len(storage.Hook{}) {
			continue
		}
		c := record.Value
		for status, n := range map[int]count{
			0: c.Expired, http.StatusRequestEntityTooLarge: c.TooLarge, http.StatusTooManyRequests: c.TooMany, http.StatusServiceUnavailable: c.Refused,
		} {
			if n.N > 0 {
				all = append(all, OfHook{storage.Hook(name), status, n.loss()})
			}
		}
	}
	return all, err
}
