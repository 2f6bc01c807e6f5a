package sending

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// maxInFlight is how many posts keep a line busy while a relay syncs a part and answers. Only tests change it.
var maxInFlight = 4

// slowPost is the time of a post from which the next ones go alone. On such a line the pauses hardly count, and each
// of several posts could fall below the least speed that a relay asks for.
const slowPost = 10 * time.Second

// flight has the posts of parts that are under way to one relay. It takes their answers in the order of the parts. The
// first post goes alone, and each confirmation allows one more. It is not safe for concurrent use.
type flight struct {
	line  *transport.Line
	has   outbox.Confirmed
	posts []*partPost // of the parts that follow those in has

	further  int // how many posts may run beside the first
	failures int // each halves the most posts
}

// partPost is the post of one part. Its results are set once done is closed.
type partPost struct {
	cancel context.CancelFunc
	done   chan struct{}
	share  atomic.Int64 // of the body that has been written, in thousandths

	receipt string
	took    time.Duration
	err     error
}

// outboxError means that parts cannot be saved, or read.
type outboxError struct{ error }

func (o outboxError) Unwrap() error { return o.error }

// hasEnded reports whether the results are set.
func (p *partPost) hasEnded() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func (p *partPost) hasFailed() bool { return p.hasEnded() && p.err != nil }

// fill begins as many posts as may be under way. It begins none while a failure waits for its turn.
func (f *flight) fill(ctx context.Context, slot *outbox.Slot, u outbox.Upload) {
	for len(f.posts) <= f.further && f.has.Parts+len(f.posts) < len(u.Parts) && !slices.ContainsFunc(f.posts, (*partPost).hasFailed) {
		ctx, cancel := context.WithCancel(ctx)
		p, index, receipts := &partPost{cancel: cancel, done: make(chan struct{})}, f.has.Parts+len(f.posts), f.has.Receipt
		f.posts = append(f.posts, p)
		go func() {
			defer close(p.done)
			defer cancel()
			envelope, err := slot.Part(&u, index)
			if err != nil {
				p.err = outboxError{err}
				return
			}
			began := time.Now()
			p.receipt, p.err = f.line.SendAfter(client.WithProgress(ctx, p.counter), envelope, receipts)
			p.took = time.Since(began)
		}()
	}
}

func (p *partPost) counter(_ bool, size int64) io.WriteCloser {
	return &cli.Counter{Tell: func(bytes int64) { p.share.Store(1000 * bytes / max(size, 1)) }}
}

// firstEnded returns a channel that is closed once the oldest post has ended. It is nil without a post.
func (f *flight) firstEnded() <-chan struct{} {
	if len(f.posts) == 0 {
		return nil
	}
	return f.posts[0].done
}

// takeFirst takes the answer to the oldest post, which has ended. A failure stops the others.
func (f *flight) takeFirst() error {
	p := f.posts[0]
	if p.err != nil {
		f.failures++
		f.stop()
		return p.err
	}
	f.posts = f.posts[1:]
	if f.has.Parts++; f.has.Parts == 1 {
		f.has.Since = time.Now().Round(0) // wall-clock time, so that system sleep counts
	}
	f.has.Receipt = withReceipt(f.has.Receipt, p.receipt)
	f.further = min(f.further+1, (maxInFlight-1)>>f.failures)
	if p.took >= slowPost {
		f.further = 0
	}
	return nil
}

// withReceipt returns the receipts that the next post must show. A receipt stands for those that its own post has shown,
// and that post began before the answers to as many as maxInFlight-1 earlier ones.
func withReceipt(receipts, next string) string {
	all := strings.FieldsFunc(receipts+","+next, func(r rune) bool { return r == ',' })
	return strings.Join(all[max(0, len(all)-maxInFlight):], ",")
}

// stop breaks off all posts, and counts those at the front that were confirmed. The other parts go again.
func (f *flight) stop() {
	for _, p := range f.posts {
		p.cancel()
	}
	for _, p := range f.posts {
		<-p.done
	}
	for len(f.posts) > 0 && f.posts[0].err == nil {
		f.takeFirst()
	}
	f.posts, f.further = nil, 0
}

// written returns the share of u.Bytes that is confirmed or has been written.
func (f *flight) written(u *outbox.Upload) int64 {
	bytes := u.BytesIn(f.has.Parts)
	for i, p := range f.posts {
		index := f.has.Parts + i
		bytes += (u.BytesIn(index+1) - u.BytesIn(index)) * p.share.Load() / 1000
	}
	return bytes
}
