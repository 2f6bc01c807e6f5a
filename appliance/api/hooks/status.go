package hooks

import (
	"net/http"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/webhook/queue"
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
		TTLMs      int64           `json:"ttlMs"`
		TurnedAway []loss          `json:"turnedAway"`
		Expired    []loss          `json:"expired"`
		Expiring   status.Expiring `json:"expiring,omitzero"`
		PublicURL  string          `json:"publicUrl,omitempty"`
	}{protocol, c.Setup.KeyID(), queued.Deliveries, queued.Bytes, oldest(queued), c.Caps.Deliveries, c.Caps.Bytes, c.TTL.Milliseconds(), refused, expired, expiring, c.PublicURL})
}

// oldest returns when the oldest delivery was received, in Unix milliseconds, or nil.
func oldest(queued queue.Status) *int64 {
	if queued.Oldest.IsZero() {
		return nil
	}
	return new(queued.Oldest.UnixMilli())
}
