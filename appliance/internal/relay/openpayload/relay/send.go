package relay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// maxTurn is after how long a set of chunks lets other parcels go first.
const maxTurn = 10 * time.Second

// Send implements dispatch.Sender.
func (o outbox) Send(ctx context.Context, base safehttp.Endpoint, e deliver.Stored, limits ...quota.Limit) error {
	shelf, suffix, path := openpayload.Cache, openpayload.RelayPath, openpayload.RelayPath
	if e.Archive {
		shelf, suffix, path = openpayload.Archive, deliver.ArchivePath, openpayload.ArchivePath
	}
	base.Path = strings.TrimSuffix(base.Path, suffix)
	recipient, err := o.bind(ctx, base, e, limits)
	if err != nil {
		return err
	}
	last, err := o.post(ctx, base.Below(path), e, recipient, limits)
	switch {
	case errors.Is(err, parcel.ErrIncomplete):
		return &safehttp.Failure{Party: safehttp.Relay, Message: err.Error()}
	case err != nil:
		return err
	case last.Recipient == recipient:
		e.Confirm()
	case last.Recipient != "":
		return deliver.ErrUnconfirmed
	}
	if e.Copy {
		return o.AddCopy(context.WithoutCancel(ctx), e.ID, shelf, base.String())
	}
	return nil
}

var errUnbound = fmt.Errorf("%w: the next relay cannot be bound to the DID behind the alias", dispatch.ErrNoRoute)

// bind returns the DID that a parcel is for. An alias may be somebody else's at the next relay, and the envelope cannot
// be changed. So bind first asks that relay whom it would deliver to.
func (o outbox) bind(ctx context.Context, base safehttp.Endpoint, e deliver.Stored, limits []quota.Limit) (string, error) {
	to, id, err := o.Address(ctx, e.ID)
	name, _, _ := strings.Cut(to, "@")
	switch {
	case err != nil || strings.HasPrefix(name, "did:"):
		return name, err
	case id == "": // an earlier version has stored the parcel
		return "", errUnbound
	}
	var resolved struct {
		DID string `json:"recipient_did"`
	}
	read := func(_ int, text []byte) error {
		if json.Unmarshal(text, &resolved) != nil || resolved.DID == "" {
			return errNotRelay()
		}
		return nil
	}
	err = o.poster.Post(ctx, base, safehttp.Message{
		Get: true, MediaType: "application/json", Header: e.HeaderFor(id),
		Targets: []safehttp.Target{{Path: "/delivery-resolution/" + url.PathEscape(name), Accept: read}}, Refuses: verdict.MayEnd,
	}, limits...)
	if f, ok := errors.AsType[*safehttp.Failure](err); ok && verdict.Of(f.Status, f.ByRelay, f.RetryAfter).Ends() || err == nil && resolved.DID != id {
		err = errUnbound
	}
	return id, err
}

func errNotRelay() error {
	return &safehttp.Failure{Party: safehttp.Relay, Message: "the endpoint's answer is not a relay's"}
}

// post sends the envelopes of a parcel that a relay lacks, and returns its last answer.
func (o outbox) post(ctx context.Context, to safehttp.Endpoint, e deliver.Stored, recipient string, limits []quota.Limit) (last answer, err error) {
	accept := func(_ int, text []byte) error {
		last = (answer{})
		if json.Unmarshal(text, &last) != nil || !last.Success {
			return errNotRelay()
		}
		return nil
	}
	start := time.Now()
	err = o.SendTo(ctx, e.ID, to.String(), func(b parcel.Body) (whole bool, err error) {
		if time.Since(start) > maxTurn {
			return false, dispatch.ErrPaused
		}
		err = o.poster.Post(ctx, to, safehttp.Message{
			MediaType: "application/json", Header: e.HeaderFor(recipient), Targets: []safehttp.Target{{Accept: accept}},
			Stream: func() io.Reader { return o.Open(ctx, b) }, StreamBytes: b.Size, Refuses: verdict.MayEnd,
		}, limits...)
		return err == nil && last.Code != openpayload.Staged, err
	})
	return last, err
}

// answer is what a relay says about an envelope. A web server that answers everything with 200 has no Success.
type answer struct {
	Success   bool             `json:"success"`
	Code      openpayload.Code `json:"code"`
	Recipient string           `json:"recipient"` // as in deliver.RecipientHeader, if the relay has obeyed that
}
