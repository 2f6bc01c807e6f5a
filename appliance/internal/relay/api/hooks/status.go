package hooks

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// protocol is the version of the calls under /relay/v1.
const protocol = 1

// status returns the key that the relay seals for, how full the queue is, how long it keeps deliveries, and what is lost.
func (c *computer) status(w http.ResponseWriter, r *http.Request) error {
	refused, expired, err := c.losses(r.Context()) // first, because it removes what has expired
	if err != nil {
		return err
	}
	queued, err := c.Queue.Status(r.Context())
	if err != nil {
		return err
	}
	expiring, err := c.TurnedAway.Expiring(r.Context())
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, struct {
		Protocol   int             `json:"protocol"`
		KeyID      string          `json:"keyId"`
		Depth      int64           `json:"depth"`
		Bytes      int64           `json:"bytes"`
		Oldest     *int64          `json:"oldest"`
		Max        int64           `json:"max"`
		MaxBytes   int64           `json:"maxBytes"`
		MaxBatch   int             `json:"maxBatch"`
		TTLMs      int64           `json:"ttlMs"`
		TurnedAway []loss          `json:"turnedAway"`
		Expired    []loss          `json:"expired"`
		Expiring   status.Expiring `json:"expiring,omitzero"`
		PublicURL  string          `json:"publicUrl,omitempty"`
	}{protocol, c.Setup.KeyID(), queued.Deliveries, queued.Bytes, oldest(queued), c.Caps.Deliveries, c.Caps.Bytes, hookqueue.MaxBatch, c.TTL.Milliseconds(), refused, expired, expiring, c.PublicURL})
}

// oldest returns when the oldest delivery was received, in Unix milliseconds, or nil.
func oldest(queued hookqueue.Status) *int64 {
	if queued.Oldest.IsZero() {
		return nil
	}
	return new(queued.Oldest.UnixMilli())
}

// countRefusal counts a request that the relay refuses because of its own limits or state.
func (c *computer) countRefusal(hook storage.Hook, err error) {
	if c.TurnedAway != nil {
		c.TurnedAway.HookRefused(hook, c.statusOf(err), mailbox.IsFull(err))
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

// loss is an entry of turnedAway or expired in the status.
type loss struct {
	Hook   string `json:"hook"`
	Status int    `json:"status,omitzero"`
	Count  int64  `json:"count"`
	Last   int64  `json:"last"` // Unix milliseconds
}

// maxLosses is how many entries each of these lists has at most, so that the status fits into what a home computer reads.
const maxLosses = 200

// losses returns what was turned away and what has expired for the hooks that are registered now, newest first. Neither
// is nil without an error.
func (c *computer) losses(ctx context.Context) (refused, expired []loss, err error) {
	refused, expired = []loss{}, []loss{}
	if c.TurnedAway == nil {
		return refused, expired, nil
	}
	all, err := c.TurnedAway.Hooks(ctx)
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(all, func(a, b losses.OfHook) int { return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.Status, b.Status)) })
	for _, e := range all {
		list := &refused
		if e.Status == 0 {
			list = &expired
		}
		if len(*list) == maxLosses {
			continue
		}
		registered, err := c.Queue.Registered(ctx, e.Hook)
		if err != nil {
			return nil, nil, err
		}
		if registered {
			*list = append(*list, loss{hex.EncodeToString(e.Hook[:]), e.Status, e.Count, e.Last.UnixMilli()})
		}
	}
	return refused, expired, nil
}
