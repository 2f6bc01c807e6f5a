package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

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
	command   context.Context
	deadline  time.Time // zero for none
	hasMoved  bool      // a relay has confirmed a part
	isPatient bool      // the parts wait for the rate limit
	isUnsaved bool      // the progress has changed
}

// upload makes one try for a letter in parts.
func (p *parcel) upload(command context.Context) try {
	if err := p.slot.CheckParts(); err != nil {
		return try{err: err}
	}
	ctx, end := context.WithCancelCause(command)
	u := uploader{parcel: p, Upload: p.letter.Upload, end: end, command: command}
	if u.HasBegun() || !p.letter.IsExpired() { // otherwise this is its last try
		u.deadline = p.letter.Until()
	}
	if u.Progress == nil {
		u.Progress = outbox.Progress{}
	}
	if isLong(p.letter) {
		u.isPatient = p.isThereToSend
		defer p.retrier.letOvertake(command, entry{Letter: p.letter})()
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
	u.task = p.Notify.Begin("sending", u.Bytes)
	defer u.task.End()
	u.task.Move("sending", u.Uploaded())

	t := p.overRoutes(ctx, func(r *relay) try { return u.postAll(ctx, r) })
	if t.err != nil {
		u.saveProgress()
	}
	if isUnfit(t.err) { // the error page of a proxy, or a relay that cannot read its store, looks the same
		t.err = cli.Temporary(t.err)
	}
	t.hasMoved = u.hasMoved
	return t
}

// check ends the upload if it is cancelled, has lost its parts, or is too late.
func (u *uploader) check() {
	switch err := u.slot.CheckParts(); {
	case err != nil:
		u.end(err)
	case !u.deadline.IsZero() && time.Now().After(u.deadline):
		u.end(errTooLate)
	}
}

// saveProgress ignores a failure, which only costs another upload.
func (u *uploader) saveProgress() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.isUnsaved {
		u.update()
		u.isUnsaved = false
	}
}

// postAll posts all that a relay lacks. The delay of the result is that of the last call.
func (u *uploader) postAll(ctx context.Context, r *relay) try {
	r.flight.has = u.Progress[r.URI]
	defer u.record(r)
	defer r.flight.stop()
	t := timed(func() error { return u.checkOffer(ctx, r) })
	for isSent := false; t.err == nil && !isSent; {
		t = u.patiently(ctx, r, func() (err error) {
			isSent, err = u.postNext(ctx, r)
			return err
		})
	}
	return t
}

// checkOffer returns an error unless a relay takes the parts as they are.
func (u *uploader) checkOffer(ctx context.Context, r *relay) error {
	offer, err := u.offerOf(ctx, r)
	if err != nil {
		return err
	}
	if u.IsRaw && !offer.RawParts && takesParts(offer) {
		return unfit{fmt.Errorf("only holdmail can open its files, and they go to %s once the recipient has run holdmail read", relayAt(r))}
	}
	offer.RawParts = u.IsRaw
	return checkRoom(offer, r, u.Bytes)
}

// record copies what a relay has confirmed from its flight into the progress.
func (u *uploader) record(r *relay) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if has := r.flight.has; has != u.Progress[r.URI] {
		u.hasMoved = u.hasMoved || has.Parts > 0
		u.Progress[r.URI], u.isUnsaved = has, true
	}
}

// patiently repeats a post while the rate limit refuses it, and for the time of --retry after any other temporary error.
func (u *uploader) patiently(ctx context.Context, r *relay, post func() error) (last try) {
	sender := u.Sender
	sender.Until = time.Time{}
	err := sender.Retry(ctx, func() (time.Duration, error) {
		for waited := time.Duration(0); ; waited += rateLimitPause {
			last = timed(post)
			if !u.isPatient || !transport.FailureIn(last.err).RateLimited || waited >= maxRateLimitWait {
				sender.Until = cmp.Or(sender.Until, time.Now().Add(u.retry)) // the time of the first post does not count
				return last.wait, last.err
			}
			u.task.Move("waiting for the relay's rate limit", u.BytesIn(r.flight.has.Parts))
			if err := times.Sleep(ctx, rateLimitPause); err != nil {
				return 0, err
			}
		}
	})
	last.err = err
	return last
}

// postNext posts the first envelope that a relay lacks. isSent means that the relay has confirmed the letter.
func (u *uploader) postNext(ctx context.Context, r *relay) (isSent bool, err error) {
	if u.check(); ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	has := r.flight.has
	switch {
	case has.Parts > 0 && time.Since(has.Since).Abs() >= maxPartAge(*r.offer):
		return false, u.restart(r, errTooSlow)
	case has.Parts == len(u.Parts):
		err = u.postMessage(u.task.Upload(u.command, u.Bytes, u.Bytes), func(ctx context.Context) error {
			_, err := r.line.SendAfter(ctx, u.envelope, has.Receipt)
			return err
		})
		isSent = err == nil
	default:
		err = u.postPart(ctx, r)
	}
	if errors.Is(err, transport.ErrPartsLost) {
		return false, u.restart(r, err)
	}
	return isSent, err
}

// postPart returns once a relay has answered the post of the part after those that it has. Later ones are under way by then,
// unless it has failed.
func (u *uploader) postPart(ctx context.Context, r *relay) error {
	f := &r.flight
	f.fill(ctx, u.slot, *u.Upload)
	for hasEnded := false; !hasEnded; {
		u.task.Move("sending", f.written(u.Upload))
		select {
		case <-f.firstEnded():
			hasEnded = true
		case <-time.After(progressInterval):
		}
	}
	err := f.takeFirst()
	if errors.Is(err, outbox.ErrDamagedPart) && u.letter.MayHaveArrived() { // it keeps its bytes for the relay that has all parts
		return unfit{fmt.Errorf("the message may have arrived, and %v; if it has not, send it with --again", err)}
	}
	if unread, ok := errors.AsType[outboxError](err); ok {
		u.end(unread.error)
		return context.Cause(ctx)
	}
	if err != nil {
		return err
	}
	u.record(r)
	if f.has.Parts%partsPerSave == 0 {
		u.saveProgress()
	}
	return nil
}

// restart makes all parts go to a relay again. The second time in a try, it returns an error with the reason instead.
func (u *uploader) restart(r *relay, why error) error {
	if r.restarts++; r.restarts > 1 {
		return unfit{fmt.Errorf("%w (%s)", why, relayAt(r))}
	}
	r.flight.stop()
	r.flight.has = outbox.Confirmed{}
	u.record(r)
	return nil
}
