package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

const (
	// The progress is saved after so many parts, and also each second, because others show it.
	partsPerSave = 8
	// progressInterval is the time between two reports of how far the posts have got.
	progressInterval = 100 * time.Millisecond
	// rateLimitPause is the pause after a refusal of the rate limit. Each refusal wastes the upload of a part.
	rateLimitPause = 15 * time.Second
	// maxRateLimitWait is how long one envelope waits for the rate limit, so that no relay holds a command for good.
	maxRateLimitWait = 10 * time.Minute
)

var (
	errTooLate = errors.New("it has waited for seven days, after which its recipient no longer keeps the first parts")
	errTooSlow = errors.New("the upload takes longer than the relay keeps its first parts")
)

// isUseless reports whether an error shows that no try can deliver what the outbox has of a letter.
func isUseless(err error) bool {
	return errors.Is(err, outbox.ErrNoParts) || errors.Is(err, outbox.ErrDamagedPart) || errors.Is(err, errNewKeys)
}

// isLost reports whether an error ends a letter although no relay has refused it.
func isLost(err error) bool { return isUseless(err) || errors.Is(err, errTooLate) }

// uploader posts the parts of a letter, and then its envelope, to the same relay.
type uploader struct {
	*parcel
	*outbox.Upload
	task *notice.Task
	// end ends the upload at all relays.
	end context.CancelCauseFunc
	// command ends only with the command. The post of the letter is not broken off otherwise, so that its outcome is known.
	command     context.Context
	hasMoved    bool // a relay has confirmed a part
	needsReseal bool // a relay would take the letter if its parts were not raw
	isLast      bool // the letter had expired before its upload began, and this is its last try

	mu        sync.Mutex // held while the progress is changed or saved
	isUnsaved bool       // the progress has changed
}

// upload makes one try for a letter in parts.
func (p *parcel) upload(ctx context.Context) try {
	if p.leavesUpload {
		return try{}
	}
	t, needsReseal := p.uploadAsItIs(ctx)
	if !needsReseal {
		return t
	}
	if err := p.reseal(ctx); err != nil {
		t.err = cli.Temporary(cli.Interrupted(ctx, err))
		return t
	}
	t, _ = p.uploadAsItIs(ctx)
	return t
}

// uploadAsItIs begins with the relay that has most of the parts.
func (p *parcel) uploadAsItIs(command context.Context) (_ try, needsReseal bool) {
	if p.letter.Upload.Progress == nil {
		p.letter.Upload.Progress = outbox.Progress{}
	}
	ctx, end := context.WithCancelCause(command)
	u := uploader{parcel: p, Upload: p.letter.Upload, end: end, command: command, isLast: p.isLastTry() && len(p.letter.Upload.Progress) == 0}
	for uri, r := range p.relays {
		if r.flight.has.Parts > 0 { // from the head start
			u.record(uri)
		}
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	defer end(nil)
	watching.Go(func() {
		for times.Sleep(ctx, time.Second) == nil { // a pause or a stalled post holds up neither a cancellation nor the progress
			u.check()
			u.saveProgress()
		}
	})
	defer p.retrier.letOvertake(command, entry{Letter: p.letter})()
	u.task = p.Notify.Begin("sending", u.Bytes)
	defer u.task.End()
	u.task.Move("sending", u.Uploaded())
	defer u.saveProgress()

	routes := slices.Clone(p.party.Routes)
	slices.SortStableFunc(routes, func(a, b did.Route) int { return cmp.Compare(u.Progress[b.URI].Parts, u.Progress[a.URI].Parts) })
	t := p.overRoutes(ctx, routes, p.retrier.Silences, func(route did.Route) try { return u.postAll(ctx, route) })
	if isUnfit(t.err) { // the error page of a proxy, or a relay that cannot read its store, looks the same
		t.err = cli.Temporary(t.err)
	}
	t.hasMoved = u.hasMoved
	return t, u.needsReseal && t.err != nil && ctx.Err() == nil
}

// check ends the upload if it is cancelled or too late.
func (u *uploader) check() {
	switch err := u.slot.CheckParts(); {
	case err != nil:
		u.fail(err)
	case u.letter.IsExpired() && !u.isLast:
		u.end(errTooLate)
	}
}

// fail ends the upload for an error of the outbox. The parts were there when the letter was locked.
func (u *uploader) fail(err error) {
	if errors.Is(err, outbox.ErrNoParts) {
		err = outbox.ErrCancelled
	}
	u.end(err)
}

// saveProgress ignores a failure, which only costs another upload.
func (u *uploader) saveProgress() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.isUnsaved {
		u.slot.SaveProgress(u.Progress)
		u.isUnsaved = false
	}
}

// postAll posts all that a relay lacks. The delay of the result is that of the last call.
func (u *uploader) postAll(ctx context.Context, route did.Route) try {
	f := &u.relayOf(route).flight
	f.has = u.Progress[route.URI]
	defer func() {
		f.stop()
		u.record(route.URI)
		f.has = outbox.Confirmed{} // the letter may get other parts
	}()
	t := timed(func() error { return u.checkOffer(ctx, route) })
	for isSent := false; t.err == nil && !isSent; {
		t = u.patiently(ctx, route, func() (err error) {
			isSent, err = u.postNext(ctx, route)
			return err
		})
	}
	return t
}

// checkOffer returns an error unless a relay takes the parts as they are.
func (u *uploader) checkOffer(ctx context.Context, route did.Route) error {
	offer, err := u.offerOf(ctx, route)
	if err != nil {
		return err
	}
	offer.RawParts = offer.RawParts && u.IsRaw
	if err := checkRoom(offer, route, u.Bytes); err != nil || offer.RawParts == u.IsRaw {
		return err
	}
	u.taker, u.needsReseal = u.relayOf(route), true
	return unfit{errNotRaw}
}

// record copies what a relay has confirmed from its flight into the progress.
func (u *uploader) record(uri string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if has := u.relays[uri].flight.has; has != u.Progress[uri] {
		u.hasMoved = u.hasMoved || has.Parts > 0
		u.Progress[uri], u.isUnsaved = has, true
	}
}

// patiently repeats a post while the rate limit refuses it, and for the time of --retry after any other temporary error.
func (u *uploader) patiently(ctx context.Context, route did.Route, post func() error) (last try) {
	once := func() error {
		for waited := time.Duration(0); ; waited += rateLimitPause {
			last = timed(post)
			if !u.isPatient || !transport.FailureIn(last.err).RateLimited || waited >= maxRateLimitWait {
				return last.err
			}
			u.task.Move("waiting for the relay's rate limit", u.BytesIn(u.Progress[route.URI].Parts))
			if err := times.Sleep(ctx, rateLimitPause); err != nil {
				return err
			}
		}
	}
	first, sender := once(), u.letterSender
	sender.Until = time.Now().Add(u.retry) // the time of the upload itself does not count
	last.err = sender.retryAfter(ctx, first, once)
	return last
}

// postNext posts the first envelope that a relay lacks. isSent means that the relay has confirmed the letter.
func (u *uploader) postNext(ctx context.Context, route did.Route) (isSent bool, err error) {
	if u.check(); ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	r, has := u.relayOf(route), u.Progress[route.URI]
	switch {
	case has.Parts > 0 && time.Since(has.Since).Abs() >= maxPartAge(*r.offer):
		return false, u.restart(route, errTooSlow)
	case has.Parts == len(u.Parts):
		_, err = r.line.SendAfter(u.task.Upload(u.command, u.Bytes, u.Bytes), u.envelope, has.Receipt)
		isSent = err == nil
	default:
		err = u.postPart(ctx, route)
	}
	if errors.Is(err, transport.ErrPartsLost) {
		return false, u.restart(route, err)
	}
	return isSent, err
}

// postPart returns once a relay has answered the post of the part after those that it has. Later ones are under way by then,
// unless it has failed.
func (u *uploader) postPart(ctx context.Context, route did.Route) error {
	f := &u.relayOf(route).flight
	f.fill(ctx, u.slot, *u.Upload)
	for hasEnded := false; !hasEnded; {
		u.task.Move("sending", f.written(u.Upload))
		select {
		case <-f.firstEnded():
			hasEnded = true
		case <-time.After(progressInterval):
		case <-ctx.Done(): // the posts of the head start end only with the command
			return context.Cause(ctx)
		}
	}
	err := f.takeFirst()
	if unread, ok := errors.AsType[outboxError](err); ok {
		u.fail(unread.error)
		return context.Cause(ctx)
	}
	if err != nil {
		return err
	}
	u.record(route.URI)
	if f.has.Parts%partsPerSave == 0 {
		u.saveProgress()
	}
	return nil
}

// restart makes all parts go to a relay again. The second time in a try, it returns an error with the reason instead.
func (u *uploader) restart(route did.Route, why error) error {
	r := u.relayOf(route)
	if r.restarts++; r.restarts > 1 {
		return unfit{fmt.Errorf("%w (%s)", why, relayAt(route))}
	}
	r.flight.stop()
	r.flight.has = outbox.Confirmed{}
	u.record(route.URI)
	return nil
}
