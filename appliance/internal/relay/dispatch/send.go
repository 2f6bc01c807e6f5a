package dispatch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox/parts"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

const (
	// lookupTimeout is how long it may take to find a service.
	lookupTimeout = 15 * time.Second
	// maxEndpoints is how many endpoints of a service are tried.
	maxEndpoints = 2
)

// send brings an envelope to its target, and saves that the target has it.
func (s *Service) send(ctx context.Context, d delivery) error {
	to := d.target()
	if to.here() {
		return s.place(ctx, d, to.service)
	}
	looking, cancel := context.WithTimeout(ctx, lookupTimeout+s.TorDelay)
	defer cancel()
	found, err := d.queue.outbox.Directory.Locate(looking, policy.Target{ServiceDID: to.DID, ServiceID: to.ID}, to.Type)
	if err != nil {
		return lookupFailure(err)
	}
	if found.Here { // only its DID document shows that the target is this relay
		return s.place(ctx, d, placeFor(to.Type))
	}
	confirmed, err := s.post(ctx, d, found.Endpoints)
	if err == nil && !confirmed {
		err = s.recordSent(ctx, d)
	}
	if err != nil {
		return err
	}
	return s.change(ctx, d, func(p *plan) { p.accept(d.to) }, nil)
}

// post sends an envelope to the relay at one of the endpoints. It tries the next one only if the last one
// has not answered. It reports whether that relay has confirmed the recipient, as holdmail does.
func (s *Service) post(ctx context.Context, d delivery, endpoints []safehttp.Endpoint) (confirmed bool, err error) {
	e := deliver.Stored{
		ID: d.ID, Size: d.Size, Body: d.Body, Header: d.header, Recipient: d.Mailbox,
		Archive: d.target().archives(), Copy: d.target().Type != policy.Forward, Confirmed: func() { confirmed = true },
	}
	for _, to := range endpoints[:min(len(endpoints), maxEndpoints)] {
		err = d.queue.outbox.Sender.Send(ctx, to, e, s.limits(d)...)
		if f, ok := errors.AsType[*safehttp.Failure](err); !ok || f.Status != 0 {
			break
		}
	}
	return confirmed, err
}

// header returns the headers of a request that is about to be written. The copy at the other relay must not
// outlive the one here, so the time until the expiry is rounded down, and is a second less for the way.
func (d delivery) header() http.Header {
	h := http.Header{}
	h.Set(deliver.ForwardedHeader, "1")
	h.Set(deliver.TTLHeader, strconv.FormatInt(max(int64(time.Until(d.expires)/time.Second)-1, 1), 10))
	if d.target().Type != policy.Forward && !d.isExtra() {
		h.Set(parts.NeededHeader, "1")
	}
	if d.Tag != "" {
		h.Set(deliver.TagHeader, url.PathEscape(d.Tag))
	}
	return h
}

// limits keep one target and one mailbox from using more than a third of the slots each.
func (s *Service) limits(d delivery) []quota.Limit {
	third := int64(max(s.Slots/3, 1))
	return []quota.Limit{
		{Name: fmt.Sprint("target ", d.queue.key.target), Max: third},
		{Name: fmt.Sprint("mailbox ", d.queue.key.mailbox), Max: third},
	}
}

// place stores an envelope in the mailbox or in the archive here, unless it is there already.
func (s *Service) place(ctx context.Context, d delivery, where service) error {
	return d.queue.outbox.Sender.Load(ctx, deliver.Stored{Size: d.Size, Body: d.Body}, func(packed []byte) error {
		stored := false
		result := func(p *plan) {
			stored = p.has(where)
			p.Targets[p.find(where)].State = accepted
			p.accept(d.to)
		}
		return s.change(ctx, d, result, func(j job, left time.Duration) []storage.Envelope {
			if stored {
				return nil
			}
			return []storage.Envelope{j.copyHere(where, packed, left)}
		})
	}, s.limits(d)...)
}

// fail saves a failure of a target, as save does.
func (s *Service) fail(ctx context.Context, d delivery, record func(p *plan, target int, reason string), reason string) bool {
	d.queue.needsScan = true // the target may be tried again
	s.failures.delayed(d.Mailbox, d.target().service, reason)
	return s.save(ctx, d, func(p *plan) { record(p, d.to, explain(d.target().service, reason)) })
}

// drop saves that an envelope expires before a target can be tried again, as save does.
func (s *Service) drop(ctx context.Context, d delivery, reason string) bool {
	saved := s.save(ctx, d, func(p *plan) { p.fail(d.to, skipped, explain(d.target().service, reason)) })
	if saved {
		s.failures.failed(d.Mailbox, d.target().service, reason)
	}
	return saved
}

// save saves a result, and reports whether that worked. If not, the target must wait, or it would get the
// envelope again at once.
func (s *Service) save(ctx context.Context, d delivery, result func(*plan)) bool {
	err := s.change(ctx, d, result, nil)
	if err != nil {
		s.postpone(d, failureOf(err), 0)
	}
	return err == nil
}

// change applies a result to the state of an envelope, and stores it together with new copies. Without a
// result, it ends the work for the envelope. An envelope that is gone needs no change.
//
// The end of ctx does not stop it: a result that is lost makes this relay send the envelope again.
func (s *Service) change(ctx context.Context, d delivery, result func(*plan), copies func(j job, left time.Duration) []storage.Envelope) error {
	_, err := storage.FollowThrough(context.WithoutCancel(ctx), func(ctx context.Context) (none struct{}, err error) {
		defer d.queue.outbox.index.markChanged(d.ID)
		for {
			err := s.changeNow(ctx, d, result, copies)
			if !errors.Is(err, storage.ErrChanged) { // ErrChanged means that another target's result came first
				return none, ignoreGone(err)
			}
		}
	})
	return err
}

// changeNow does what change does, unless the state changes at the same time.
func (s *Service) changeNow(ctx context.Context, d delivery, result func(*plan), copies func(j job, left time.Duration) []storage.Envelope) error {
	n, err := d.queue.outbox.Notes.Noted(ctx, d.ID)
	if err != nil {
		return err
	}
	j, err := parseJob(n.Note)
	if err != nil || j.Plan == nil {
		return err
	}
	outbox := mailbox.OutboxOf(j.Mailbox)
	settlement := storage.Settlement{Remove: []string{outbox}}
	due, failedBefore, omitted, wasExtra := j.due(n.Left), j.Plan.failedTargets(), j.Plan.omits(), j.isExtra()
	if result != nil {
		result(j.Plan)
		settlement = j.settlement()
	}
	settlement.From = n.Note
	if settlement.Note != nil && !wasExtra && j.isExtra() {
		settlement.Extras = []storage.Extra{{Recipient: outbox}}
	}
	if copies != nil {
		settlement.Add = copies(j, n.Left)
	}
	if err := s.settle(ctx, d, settlement); err != nil {
		return err
	}
	if i := slices.IndexFunc(settlement.Add, func(e storage.Envelope) bool { return e.Recipients[0] == j.Mailbox }); i >= 0 {
		s.announce(d, j.Mailbox, settlement.Add[i].Body)
	}
	if slices.ContainsFunc(j.due(n.Left), func(i int) bool { return !slices.Contains(due, i) }) {
		d.queue.outbox.index.markChanged(d.ID) // the scan must see the change
		select {
		case s.targetChanged <- struct{}{}:
		default: // Run has yet to look at the last signal
		}
	}
	for _, i := range j.Plan.failedTargets() {
		t := j.Plan.Targets[i]
		if !slices.Contains(failedBefore, i) {
			s.failures.failed(j.Mailbox, t.service, t.cause())
		}
	}
	if j.Plan.omits() && !omitted {
		s.StepsLeftOut(j.Mailbox)
	}
	return nil
}

// announce reports that a mailbox here has got an envelope.
func (s *Service) announce(d delivery, name string, packed []byte) {
	if s.PartArrived != nil && !d.queue.outbox.otherProtocol && parts.Is(packed) {
		s.PartArrived([]string{name})
		return
	}
	d.queue.outbox.Arrived([]string{name})
}

// settle stores a change. If it makes the copy in the outbox an extra one and that finds no room, the job ends.
func (s *Service) settle(ctx context.Context, d delivery, c storage.Settlement) error {
	listed := s.Listed != nil && !d.queue.outbox.otherProtocol && s.Listed(d.Mailbox)
	mark := func(extras []storage.Extra) {
		for i := range extras {
			extras[i].Listed = listed
		}
	}
	mark(c.Extras)
	for i, e := range c.Add {
		mark(e.Extras)
		if listed {
			c.Add[i].Listed = e.Recipients
		}
	}
	_, err := d.queue.outbox.Notes.Settle(ctx, d.ID, c)
	if c.Extras == nil || !mailbox.IsFull(err) {
		return err
	}
	_, err = d.queue.outbox.Notes.Settle(ctx, d.ID, storage.Settlement{From: c.From, Remove: []string{c.Extras[0].Recipient}, Add: c.Add})
	if err == nil {
		s.Skipped(d.Mailbox, c.Note)
	}
	return err
}

func ignoreGone(err error) error {
	if errors.Is(err, storage.ErrGone) {
		return nil
	}
	return err
}
