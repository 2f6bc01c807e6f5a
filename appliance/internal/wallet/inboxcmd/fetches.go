package inboxcmd

import (
	"context"
	"io"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdmail/holdmail/appliance/client"
)

// A fetch waits only briefly for an earlier one, so that a relay that hangs does not hold up the mail of another.
const (
	fetchHeadStart = 3 * time.Second
	maxFetches     = 8 // at the same time
)

// fetches runs fetches, and only on request. It is safe for concurrent use.
type fetches struct {
	requests chan struct{} // has room for one request

	mu     sync.Mutex // guards status
	status fetchStatus
}

// fetchStatus is what the page says about fetching.
type fetchStatus struct {
	Pending   int       `json:"pending"` // the fetches that run or wait
	Bytes     int64     `json:"bytes"`   // received since Pending was last 0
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
	var running errgroup.Group
	running.SetLimit(maxFetches)
	defer running.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.requests:
		}
		headStart, end := context.WithTimeout(ctx, fetchHeadStart)
		running.Go(func() error {
			defer end()
			f.finish(fetch())
			return nil
		})
		<-headStart.Done()
	}
}

// counting returns a context in which the responses to fetches add to the status.
func (f *fetches) counting(ctx context.Context) context.Context {
	return client.WithProgress(ctx, func(bool, int64) io.WriteCloser { return f })
}

// Write counts bytes of a response.
func (f *fetches) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.status.Bytes += int64(len(p))
	return len(p), nil
}

// Close ends a response. The count goes on, because a fetch may have several.
func (f *fetches) Close() error { return nil }

func (f *fetches) finish(ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.status.Pending--
	if f.status.Pending == 0 {
		f.status.Bytes = 0
	}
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
