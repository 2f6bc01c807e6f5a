package inboxcmd

import (
	"context"
	"io"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// A fetch waits only briefly for an earlier one, so that a relay that hangs does not hold up the mail of another.
const (
	fetchHeadStart = 3 * time.Second
	maxFetches     = 8 // at the same time
)

// maxUnseen is how long mail is watched for after the last call of a visible page.
const maxUnseen = 6 * time.Second

// fetchCause is the cause of the warning that fetching fails.
const fetchCause = "fetching"

// fetches runs fetches on request, and watches for mail while a page is visible. It is safe for concurrent use.
type fetches struct {
	requests  chan struct{} // has room for one request
	sightings chan struct{} // has room for one call of a visible page
	notices   *notices

	mu      sync.Mutex // guards the rest
	status  fetchStatus
	failure string // the text of the present warning, or ""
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
func (f *fetches) run(ctx context.Context, fetch func() error) {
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
			f.finish(ctx, fetch(), true)
			return nil
		})
		<-headStart.Done()
	}
}

// see notes that a page is visible.
func (f *fetches) see() {
	select {
	case f.sightings <- struct{}{}:
	default:
	}
}

// watchWhileSeen runs watch whenever a page is visible, until ctx ends. watch is like Mailbox.Watch.
func (f *fetches) watchWhileSeen(ctx context.Context, watch func(context.Context, func(error))) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.sightings:
		}
		seen, stop := context.WithCancel(ctx)
		var running sync.WaitGroup
		running.Go(func() { f.watchOnce(seen, watch) })
		for seen.Err() == nil {
			select {
			case <-seen.Done():
			case <-f.sightings:
			case <-time.After(maxUnseen):
				stop()
			}
		}
		stop()
		running.Wait()
	}
}

// watchOnce counts as a pending fetch until watch reports for the first time.
func (f *fetches) watchOnce(ctx context.Context, watch func(context.Context, func(error))) {
	f.mu.Lock()
	f.status.Pending++
	f.mu.Unlock()
	isPending := true
	report := func(err error) {
		f.finish(ctx, err, isPending)
		isPending = false
	}
	watch(f.counting(ctx), report)
	<-ctx.Done()
	report(nil)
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

// finish records the result of a fetch, unless ctx has ended it. All failures in a row share one warning, which only
// another lasting reason replaces.
func (f *fetches) finish(ctx context.Context, err error, wasPending bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if wasPending {
		f.status.Pending--
	}
	if f.status.Pending == 0 {
		f.status.Bytes = 0
	}
	if ctx.Err() != nil {
		return
	}
	f.status.Failed = err != nil
	if err == nil {
		f.status.Succeeded, f.failure = time.Now(), ""
		f.notices.end(fetchCause)
		return
	}
	isOtherReason := !cli.IsTemporary(err) && err.Error() != f.failure
	if f.failure == "" || isOtherReason {
		f.failure = err.Error()
		f.notices.end(fetchCause)
		notice.Func(f.notices.take).While(fetchCause, nil).Warn("%v", err)
	}
}

// rearm gives the next failure a new warning, although the owner may have dismissed the last.
func (f *fetches) rearm() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failure = ""
}

func (f *fetches) current() fetchStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.status
}
