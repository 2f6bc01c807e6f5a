package hooks

import (
	"net/http"

	"github.com/holdmail/holdmail/appliance/api"
)

// conchStatus is status for a Conch gateway, which refuses an answer with a null.
func (c *computer) conchStatus(w http.ResponseWriter, r *http.Request) error {
	queued, err := c.Queue.Status(r.Context())
	if err != nil {
		return err
	}
	hooks, err := c.Conch.CountHooks(r.Context())
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, struct {
		Protocol int    `json:"protocol"`
		KeyID    string `json:"keyId"`
		Depth    int64  `json:"depth"`
		Bytes    int64  `json:"bytes"`
		OldestAt *int64 `json:"oldestAt,omitempty"`
		Hooks    int    `json:"hooks"`
		MaxItems int64  `json:"maxItems"`
		TTLMs    int64  `json:"ttlMs"`
	}{protocol, c.Setup.KeyID(), queued.Deliveries, queued.Bytes, oldest(queued), hooks, c.Caps.Deliveries, max(c.TTL.Milliseconds(), 1)})
}
