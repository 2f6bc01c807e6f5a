package hooks

import (
	"context"
	"encoding/hex"
	"errors"
	"net/http"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/storage"
)

// countRefusal counts a request that the relay refuses because of its own limits or state.
func (c *computer) countRefusal(hook storage.Hook, err error) {
	switch status := c.statusOf(err); status {
	case http.StatusRequestEntityTooLarge, http.StatusTooManyRequests, http.StatusServiceUnavailable:
		c.TurnedAway.Add(hook, status)
	}
}

// statusOf returns the status with which an error is answered.
func (a *API) statusOf(err error) int {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Status
	}
	for _, rule := range a.Rules() {
		if errors.Is(err, rule.Is) {
			return rule.Answer.Status
		}
	}
	return http.StatusInternalServerError
}

// refusals is an entry of turnedAway in the status.
type refusals struct {
	Hook   string `json:"hook"`
	Status int    `json:"status"`
	Count  int64  `json:"count"`
	Last   int64  `json:"last"` // Unix milliseconds
}

// refusals returns what was turned away for the hooks that are registered now. It is never nil without an error.
func (c *computer) refusals(ctx context.Context) ([]refusals, error) {
	entries, err := c.TurnedAway.Entries(ctx)
	if err != nil {
		return nil, err
	}
	all := []refusals{}
	for _, e := range entries {
		registered, err := c.Queue.Registered(ctx, e.Hook)
		if err != nil {
			return nil, err
		}
		if registered {
			all = append(all, refusals{hex.EncodeToString(e.Hook[:]), e.Status, e.Count, e.Last.UnixMilli()})
		}
	}
	return all, nil
}
