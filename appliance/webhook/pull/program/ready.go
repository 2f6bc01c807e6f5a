package program

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// checkReady returns an error if the program is not ready for a delivery. It asks with a GET, unless the
// program has answered one a moment ago.
func (h *HTTP) checkReady(ctx context.Context, d pull.Delivery) error {
	want := d.Hook.Ready
	if want == (pull.Ready{}) {
		return nil
	}
	to, err := h.target.For(d.Hook.Name, d.Path, "")
	if err != nil {
		return sendError(err)
	}
	asked, err := to.Parse(want.Path)
	if err != nil {
		return err
	}
	status, known := h.checks.recent(asked.String())
	if !known {
		if status, err = h.statusOf(ctx, d.Hook, asked.String()); err != nil {
			return err
		}
		h.checks.add(asked.String(), status)
	}
	if status == want.Status {
		return nil
	}
	err = fmt.Errorf("the program is not ready: it answers a GET with %d, and not %d", status, want.Status)
	if want.Path == "" && d.Path != "" {
		return err // other addresses of the hook may be ready
	}
	return fmt.Errorf("%w: %w", pull.ErrUnreachable, err)
}

func (h *HTTP) statusOf(ctx context.Context, hook pull.Hook, url string) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, sendError(err)
	}
	answer, err := h.call(req, hook, "answer the GET of ready=", func(res *http.Response) (webhook.Response, error) {
		return webhook.Response{Status: res.StatusCode}, nil
	})
	return answer.Status, err
}

const (
	checkLasts = 2 * time.Second
	maxChecks  = 100
)

// checks has the statuses with which programs answered in the last seconds, by URL.
type checks struct {
	mu   sync.Mutex // guards last
	last map[string]check
}

type check struct {
	status int
	at     time.Time
}

func (c *checks) recent(url string) (status int, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, known := c.last[url]
	return last.status, known && time.Since(last.at) < checkLasts
}

func (c *checks) add(url string, status int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil || len(c.last) == maxChecks {
		c.last = map[string]check{} // a sender can choose paths, and so URLs
	}
	c.last[url] = check{status, time.Now()}
}
