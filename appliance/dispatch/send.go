package dispatch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/outbound"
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
	if found.Here { // under a name that only its document shows
		return s.place(ctx, d, placeFor(to.Type))
	}
	confirmed, err := s.post(ctx, d, found.Endpoints)
	if err == nil && !confirmed {
		err = s.handOver(ctx, d)
	}
	if err != nil {
		return err
	}
	return s.change(ctx, d, func(p *plan) { p.accept(d.to) }, nil)
}

// post sends an envelope to the relay at one of the endpoints. It tries the next one only if the last one
// has not answered. It reports whether that relay has confirmed the recipient, as holdmail does.
func (s *Service) post(ctx context.Context, d delivery, endpoints []egress.Endpoint) (confirmed bool, err error) {
	e := outbound.Stored{
		ID: d.ID, Size: d.Size, Body: d.Body, Header: d.header, Recipient: d.Mailbox,
		Archive: d.target().archives(), Copy: d.target().Type != policy.Forward, Confirmed: func() { confirmed = true },
	}
	for _, to := range endpoints[:min(len(endpoints), maxEndpoints)] {
		err = d.queue.outbox.Sender.Send(ctx, to, e, s.limits(d)...)
		if f, ok := errors.AsType[*egress.Failure](err); !ok || f.Status != 0 {
			break
		}
	}
	return confirmed, err
}

// header returns the headers of a request that is about to be written. The copy at the other relay must not
// outlive the one here, so the time until the expiry is rounded down, and is a second less for the way.
func (d delivery) header() http.Header {
	h := http.Header{}
	h.Set(outbound.ForwardedHeader, "1")
	h.Set(outbound.TTLHeader, strconv.FormatInt(max(int64(time.Until(d.expires)/time.Second)-1, 1), 10))
	if d.Tag != "" {
		h.Set(outbound.TagHeader, url.PathEscape(d.Tag))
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
	return d.queue.outbox.Sender.Load(ctx, outbound.Stored{Size: d.Size, Body: d.Body}, func(packed []byte) error {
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
