// Package relay accepts the envelopes of OpenPayload, and decides where they go: by the delivery policy of the
// recipient, or else by the services in its document.
//
// Package parcel stores them, and package dispatch sends them on. This package does not know how they arrive.
package relay

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/live"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

// Policies is the part of dispatch.Service that this package calls.
type Policies interface {
	Choose(ctx context.Context, persona string, relay policy.Constraints, m policy.Message) (policy.Choice, error)
	JobsStored()
}

// Followup is the part of dispatch.Service that knows what becomes of a parcel in the outbox.
type Followup interface {
	CameAgain(ctx context.Context, mailbox, tag, name string) (deadLetter []byte, err error)
	AwaitCopies(ctx context.Context, noted func(context.Context) (storage.NotedEnvelope, error))
}

// Service accepts envelopes. It is safe for concurrent use, and must not be copied.
type Service struct {
	Directory *directory.Directory
	Parcels   *parcel.Store
	Policies  Policies
	Followup  Followup // nil takes a parcel that comes back for a repeat, and waits for no copy
	Services  *services.Directory
	Ceilings  policy.Constraints
	URL       string // of this relay
	// StepsLeftOut, if not nil, is called like the field of the same name in mailbox.Service.
	StepsLeftOut func(box string)
	// NoRoom, if not nil, is called with the DID of a recipient whose envelope is refused for lack of room. It must not block.
	NoRoom func(did string)
	// Charge charges the sender for the given total of bytes.
	Charge func(ctx context.Context, bytes int64) error

	Live     *live.Hub // nil if live receive is off
	LiveCopy bool      // a message stays in the cache after it was received live
	// Cached tells the other relays with the same store to call PushCached. It must not block.
	Cached func(text []byte)

	pushing singleflight.Group
}

// Accept reads an envelope, and returns its id and what became of it. Once it returns nil, the envelope survives a crash
// or the recipient has it. Of the labels, Persona and Tag do not count. The error comes from body, Charge or the store,
// or is an *openpayload.Refusal.
func (s *Service) Accept(ctx context.Context, body io.Reader, labels mailbox.Labels) (id string, r parcel.Receipt, err error) {
	start, memory := time.Now(), request.FromContext(ctx).Memory
	if err := memory.Reserve(openpayload.ReadMemory); err != nil {
		return "", r, err
	}
	upload, err := s.Parcels.NewUpload(ctx, mailbox.SourceOf(ctx), memory.Reserve)
	if err != nil {
		return "", r, err
	}
	defer upload.Close()
	e, err := openpayload.ReadEnvelope(io.TeeReader(body, upload), func(target string) {
		_, err := s.Recipient(ctx, target, labels.Recipient)
		upload.Addressed(err) // megabytes for an unknown recipient need not reach the disk
	})
	if err != nil {
		return "", r, err
	}
	if labels.TTL > 0 { // it counts from the beginning of the request, which may be slow
		labels.TTL = max(labels.TTL-time.Since(start), time.Millisecond)
	}
	r, err = s.deliver(ctx, parcel.Arrival{Envelope: e, Upload: upload, CopyFor: copyFor(labels)}, labels)
	return e.ID, r, err
}

func copyFor(l mailbox.Labels) openpayload.Shelf {
	switch {
	case l.Archive:
		return openpayload.Archive
	case l.Forwarded, l.Copy:
		return openpayload.Cache
	}
	return ""
}

func (s *Service) deliver(ctx context.Context, a parcel.Arrival, labels mailbox.Labels) (parcel.Receipt, error) {
	to, choice, err := s.resolve(ctx, s.Ceilings, a.To, labels.Recipient, a.Tag)
	if err != nil {
		return parcel.Receipt{}, err
	}
	a.Box = to.Box
	if !strings.HasPrefix(a.To, "did:") {
		a.DID = to.DID
	}
	var leftOut bool
	a.Route, leftOut, a.Refusal = s.route(ctx, a, labels, to.Record, choice)
	// The tool for live receive ends at a chunk, and at an envelope for an alias or a persona.
	pushable := s.Live != nil && !a.Chunked() && a.To == to.DID && !labels.Archive
	if pushable && openpayload.CodeOf(a.Refusal) == openpayload.NoDeliveryRoute && s.Live.Has(a.Box) {
		r, err := s.deliverLive(ctx, a)
		s.countLeftOut(a.Box, leftOut && err == nil && r.Delivered)
		return r, err
	}
	r, err := storage.FollowThrough(ctx, func(ctx context.Context) (parcel.Receipt, error) {
		r, err := s.add(ctx, &a)
		if isFull(err) && s.NoRoom != nil {
			s.NoRoom(to.DID)
		}
		if err != nil || !r.Delivered {
			return r, err
		}
		s.countLeftOut(a.Box, leftOut)
		if pushable && slices.Contains(a.Route.Shelves, openpayload.Cache) {
			s.announce(a.Box, a.ID)
		}
		if a.Route.Note != nil {
			s.Policies.JobsStored()
		}
		return r, nil
	})
	if err != nil || !r.Delivered || a.Route.Note == nil {
		return r, err
	}
	if s.Followup == nil || a.CopyFor != "" { // another relay does not pass on where the copies are
		return r, nil
	}
	s.Followup.AwaitCopies(ctx, func(ctx context.Context) (storage.NotedEnvelope, error) { return s.Parcels.Noted(ctx, r.Outbox) })
	return s.Parcels.Refresh(ctx, a, r), nil
}

func isFull(err error) bool {
	code := openpayload.CodeOf(err)
	return code == openpayload.StorageFull || code == openpayload.StagingFull || mailbox.IsFull(err)
}

func (s *Service) countLeftOut(box string, leftOut bool) {
	if leftOut && s.StepsLeftOut != nil {
		s.StepsLeftOut(box)
	}
}

// add keeps an envelope. If it seems to be a repeat and the next relay may have sent it back, add changes its route to
// the cache.
func (s *Service) add(ctx context.Context, a *parcel.Arrival) (parcel.Receipt, error) {
	r, err := s.Parcels.Add(ctx, *a)
	isRepeat := err == nil && !r.Delivered && r.Code != openpayload.Staged
	if !isRepeat || s.Followup == nil || a.CopyFor == openpayload.Archive || slices.Contains(r.Shelves, openpayload.Cache) {
		return r, err
	}
	note, err := s.Followup.CameAgain(ctx, a.Box, a.Tag, nameOf(*a))
	if note == nil {
		return r, err
	}
	cache := []openpayload.Shelf{openpayload.Cache}
	a.CopyFor, a.Refusal, a.Route = openpayload.Cache, nil, parcel.Route{TTL: a.Route.TTL, Shortened: a.Route.Shortened, Shelves: cache, Unlisted: cache, DeadLetter: note}
	return s.Parcels.Add(ctx, *a)
}
