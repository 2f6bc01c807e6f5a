package outbound

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/internal/verdict"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// Stored is an envelope that this relay has stored, and sends to another relay.
type Stored struct {
	ID      string             // of its note
	Archive bool               // it goes to an archive
	Size    int64              // of the body, in bytes
	Body    io.WriterTo        // read once there is memory for it
	Header  func() http.Header // as in egress.Message

	Copy      bool   // it goes to a mailbox or an archive, from where it is not sent on
	Recipient string // whose copy this is, by the name of the mailbox
	// Confirmed, if not nil, is called if the relay has accepted the envelope for Recipient by name. Only holdmail does.
	Confirmed func()
}

// Send sends a stored envelope to the relay at an endpoint. While it runs, it counts towards each of the
// limits, of which the last must be the widest.
//
// It returns the errors of Deliver, but not the errors of Mailbox, which it does not use. It also returns the errors of
// e.Body, and ErrUnconfirmed.
func (s *Service) Send(ctx context.Context, to egress.Endpoint, e Stored, limits ...quota.Limit) error {
	if err := to.Deliverable(); err != nil {
		return err
	}
	return s.load(ctx, e, limits, func(ctx context.Context, packed []byte, d *delivery) error {
		r, err := s.send(ctx, to, egress.Message{Body: packed, Header: e.HeaderFor(e.Recipient), Progress: d.progress, Refuses: verdict.MayEnd}, true)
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
func (s *Service) Post(ctx context.Context, to egress.Endpoint, m egress.Message, limits ...quota.Limit) error {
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
