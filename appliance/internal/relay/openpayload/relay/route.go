package relay

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/policy"
)

// route returns where an envelope goes, and whether its labels leave out steps. It charges the sender for the copies. The
// TTL is set even after an error.
func (s *Service) route(ctx context.Context, a parcel.Arrival, labels mailbox.Labels, to *directory.Record, c policy.Choice) (r parcel.Route, leftOut bool, err error) {
	r = parcel.Route{TTL: min(c.Constraints.Retention(a.TTL), c.Constraints.Retention(labels.TTL))}
	usual := c.Constraints.Retention(0)
	if labels.Forwarded { // it has spent some of its life at the relay before
		usual /= 2
	}
	r.Shortened = labels.Copy || r.TTL < usual
	if err := checkSize(a, c.Constraints); err != nil {
		return r, false, err
	}
	cost := max(a.Upload.Size(), minCharge)
	begin := func(plan policy.Action) mailbox.Decision {
		return dispatch.Begin(plan, dispatch.Start{
			Mailbox: to.Box, Tag: a.Tag, Forwarded: labels.Forwarded, Copy: labels.Copy, MaxReplicas: c.Constraints.MaxReplicas,
			Key:  func() string { return nameOf(a) },
			Here: s.hereIn(ctx, plan),
		})
	}
	if (labels.Forwarded || labels.Copy) && !labels.Archive { // a base plan for such labels lacks the steps already
		whole, err := s.plan(to.Document, c, mailbox.Labels{})
		leftOut = err == nil && begin(whole).StepsLeftOut
	}
	plan, err := s.plan(to.Document, c, labels)
	if err := cmp.Or(s.Charge(ctx, cost), err); err != nil { // without a plan it may still be delivered live
		return r, leftOut, err
	}
	d := begin(plan)
	if !d.Away {
		r.Shelves = append(r.Shelves, openpayload.Cache)
	}
	if d.Archive {
		r.Shelves = append(r.Shelves, openpayload.Archive)
	}
	r.Note, r.Routed, r.DeadLetter, r.Unlisted = d.Job, d.Routed, d.DeadLetter, s.unlisted(to.Document, r.Shelves)
	return r, leftOut, s.Charge(ctx, cost*int64(1+d.Relays)+int64(len(d.Job)))
}

// nameOf names the parcel of an envelope. All chunks of a set go the same way.
func nameOf(a parcel.Arrival) string { return cmp.Or(a.Group, a.ID) }

// unlisted returns the given shelves that a document does not name at this relay.
func (s *Service) unlisted(d directory.Document, shelves []openpayload.Shelf) []openpayload.Shelf {
	isHere := func(url string) bool {
		place, _ := s.Services.At(url) // only other places have errors
		return place.Here
	}
	return slices.DeleteFunc(slices.Clone(shelves), func(shelf openpayload.Shelf) bool {
		return slices.ContainsFunc(d.URLsOf(shelf.ServiceType()), isHere)
	})
}

// minCharge is how many bytes an envelope is charged for at least. A commit writes about as much for a small one.
const minCharge = 32 << 10

func checkSize(a parcel.Arrival, c policy.Constraints) error {
	limit := c.MaxMessageBytes
	if a.Chunked() {
		limit = c.MaxChunkBytes
	}
	switch {
	case a.Upload.Size() > c.MaxEnvelopeBytes:
		return openpayload.EnvelopeTooLarge.Errorf("the envelope is larger than its recipient allows")
	case a.PayloadBytes > limit:
		return openpayload.PayloadTooLarge.Errorf("the payload is too large: send it in smaller chunks")
	}
	return nil
}

// plan returns the delivery plan for an envelope.
func (s *Service) plan(d directory.Document, c policy.Choice, labels mailbox.Labels) (policy.Action, error) {
	var action policy.Action
	if c.Rule != nil {
		action = c.Rule.Action
	}
	switch {
	case action.Type == policy.Reject:
		return action, &openpayload.Refusal{Code: openpayload.PolicyRejected, Message: mailbox.ErrRefused.Error(), ReasonCode: action.ReasonCode}
	case action.Type == policy.DeliveryPlan && !labels.Archive: // an archive is the end of another relay's plan
		return action, nil
	}
	return s.basePlan(d, labels)
}

// hereIn returns a function that reports whether a target of a plan is this relay. It asks only the directory here.
func (s *Service) hereIn(ctx context.Context, plan policy.Action) func(policy.Target) bool {
	here := map[string]bool{}
	for _, step := range plan.Steps {
		for _, t := range step.Targets {
			if _, known := here[t.ServiceID]; !known && did.ID(t.ServiceDID).Method() == directory.Method {
				place, _ := s.Services.Locate(ctx, t, step.Type) // after an error, package dispatch asks again
				here[t.ServiceID] = place.Here
			}
		}
	}
	return func(t policy.Target) bool { return here[t.ServiceID] || s.Services.Here(t) }
}
