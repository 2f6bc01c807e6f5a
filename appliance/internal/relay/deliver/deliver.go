// Package deliver delivers envelopes to other relays on behalf of authenticated clients.
// Envelopes for this relay are stored directly.
//
// It checks the form of an envelope and leaves the content encrypted. Package safehttp
// makes the connections.
package deliver

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

const (
	mediaType = "application/didcomm-encrypted+json"
	maxIDs    = 3000 // this many ids fit into an answer
)

// Mailbox is the part of mailbox.Service that this package calls.
type Mailbox interface {
	// Deposit stores an envelope on this relay.
	Deposit(ctx context.Context, packed []byte, labels mailbox.Labels) (ids []string, err error)
	// CheckAndCharge validates an envelope for another relay, and charges its size.
	CheckAndCharge(ctx context.Context, packed []byte) error
}

// Courier is the part of safehttp.Courier that this package calls.
type Courier interface {
	Send(ctx context.Context, to safehttp.Endpoint, m safehttp.Message) error
}

// Service delivers envelopes. It is safe for concurrent use, and must not be copied.
type Service struct {
	Mailbox Mailbox
	Courier Courier
	Slots   *Slots
	// OwnEndpoints lists the endpoints of this relay, from its settings. Envelopes for
	// one of them are stored without a connection.
	OwnEndpoints []safehttp.Endpoint

	direct directEndpoints
}

// Deliver sends a packed envelope, unchanged, to the relay at endpoint. It returns the
// message ids from the relay's answer, or an empty slice. While it runs, it counts towards
// each of the limits, of which the last must be the widest.
//
// It returns safehttp.ErrEndpoint if endpoint is not a valid destination, ErrBusy if it
// finds no slot, ErrStopping if this relay stops, and an *safehttp.Failure if the
// delivery fails elsewhere. It also returns the errors of Mailbox, and membudget.ErrBusy.
func (s *Service) Deliver(ctx context.Context, endpoint string, packed []byte, limits ...quota.Limit) (ids []string, err error) {
	to, err := safehttp.ParseEndpoint(endpoint)
	if err != nil {
		return nil, err
	}
	if labels, own := LabelsAt(s.OwnEndpoints, to); own {
		return s.Mailbox.Deposit(ctx, packed, labels)
	}
	if err := to.Deliverable(); err != nil {
		return nil, err
	}
	if err := s.Mailbox.CheckAndCharge(ctx, packed); err != nil {
		return nil, err
	}
	ctx, d, err := s.Slots.acquire(ctx, int64(len(packed)), limits)
	if err != nil {
		return nil, err
	}
	defer s.Slots.release(d)
	r, err := s.send(ctx, to, safehttp.Message{Body: packed, Progress: d.progress}, false)
	if err != nil {
		return nil, err
	}
	return r.messageIDs(), nil
}

// Stored is an envelope that this relay has stored, and sends to another relay.
type Stored struct {
	ID      string             // the id of its note
	Archive bool               // it goes to an archive
	Size    int64              // the body has this many bytes
	Body    io.WriterTo        // read once there is memory for it
	Header  func() http.Header // it becomes safehttp.Message.Header

	Copy      bool   // it goes to a mailbox or an archive, from where it is not sent on
	Recipient string // the name of the mailbox that this copy is for
	// Confirmed, if not nil, is called if the relay has accepted the envelope for Recipient by name. Only holdmail does.
	Confirmed func()
}

// Send sends a stored envelope to the relay at an endpoint. While it runs, it counts towards each of the
// limits, of which the last must be the widest.
//
// It returns the errors of Deliver, but not the errors of Mailbox, which it does not use. It also returns the errors of
// e.Body, and ErrUnconfirmed.
func (s *Service) Send(ctx context.Context, to safehttp.Endpoint, e Stored, limits ...quota.Limit) error {
	if err := to.Deliverable(); err != nil {
		return err
	}
	return s.load(ctx, e, limits, func(ctx context.Context, packed []byte, d *delivery) error {
		r, err := s.send(ctx, to, safehttp.Message{Body: packed, Header: e.HeaderFor(e.Recipient), Progress: d.progress, Refuses: verdict.MayEnd}, true)
		switch {
		case err != nil:
			return err
		case r.confirms(e.Recipient):
			e.Confirm()
		case r.Recipient != "" || !r.coversAll(packed):
			return ErrUnconfirmed
		}
		return nil
	})
}

// HeaderFor returns a function like e.Header that also says how the envelope is sent, and for which DID.
func (e Stored) HeaderFor(recipient string) func() http.Header {
	return func() http.Header {
		h := http.Header{}
		if e.Header != nil {
			h = e.Header()
		}
		if e.Copy {
			h.Set(CopyHeader, "1")
		}
		if recipient != "" {
			h.Set(RecipientHeader, mailbox.ShortName(recipient))
		}
		return h
	}
}

// Confirm calls e.Confirmed, if it is set.
func (e Stored) Confirm() {
	if e.Confirmed != nil {
		e.Confirmed()
	}
}

// Post sends a message with a Stream, under the same limits as Send.
func (s *Service) Post(ctx context.Context, to safehttp.Endpoint, m safehttp.Message, limits ...quota.Limit) error {
	ctx, d, err := s.Slots.acquire(ctx, 0, limits)
	if err != nil {
		return err
	}
	defer s.Slots.release(d)
	m.Progress = d.progress
	return s.Courier.Send(ctx, to, m)
}

// Load calls use with the body of a stored envelope, under the same limits as Send. use must not keep the
// body.
func (s *Service) Load(ctx context.Context, e Stored, use func(packed []byte) error, limits ...quota.Limit) error {
	return s.load(ctx, e, limits, func(_ context.Context, packed []byte, _ *delivery) error { return use(packed) })
}

func (s *Service) load(ctx context.Context, e Stored, limits []quota.Limit, use func(context.Context, []byte, *delivery) error) error {
	ctx, d, err := s.Slots.acquire(ctx, e.Size, limits)
	if err != nil {
		return err
	}
	defer s.Slots.release(d)
	packed := bytes.NewBuffer(make([]byte, 0, e.Size))
	if _, err := e.Body.WriteTo(packed); err != nil {
		return fmt.Errorf("reading the stored envelope: %w", err)
	}
	return use(ctx, packed.Bytes(), d)
}
