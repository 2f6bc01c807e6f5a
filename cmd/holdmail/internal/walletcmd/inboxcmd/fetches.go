package inboxcmd

import (
	"context"
	"sync"
	"time"
)

// fetches runs one fetch at a time, and only on request. It is safe for concurrent use.
type fetches struct {
	requests chan struct{} // has room for one request, which follows the running fetch

	mu     sync.Mutex // guards status
	status fetchStatus
}

// fetchStatus is what the page says about fetching.
type fetchStatus struct {
	Pending   int       `json:"pending"` // the fetches that run or wait
	Succeeded time.Time `json:"succeeded,omitzero"`
	Failed    bool      `json:"failed"` // the last fetch has failed, at least at one relay
}

// request makes sure that a fetch begins after this call.
func (f *fetches) request() {
	f.mu.Lock()
	defer f.mu.Unlock()
	select {
	case f.requests <- struct{}{}:
		f.status.Pending++
	default:
	}
}

// run calls fetch for each request, until ctx ends.
func (f *fetches) run(ctx context.Context, fetch func() (ok bool)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.requests:
			f.finish(fetch())
		}
	}
}

func (f *fetches) finish(ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.status.Pending--
	f.status.Failed = !ok
	if ok {
		f.status.Succeeded = time.Now()
	}
}

func (f *fetches) current() fetchStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.status
}
