package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
)

// envelopeType is the media type of an encrypted envelope.
const envelopeType = "application/didcomm-encrypted+json"

// Health returns nil if the relay is ready.
func (c *Client) Health(ctx context.Context) error { return c.health(ctx, "/health") }

// FetchHealth returns nil if mail can be fetched, even if the relay has no room for more. For an older relay it is Health.
func (c *Client) FetchHealth(ctx context.Context) error { return c.health(ctx, "/health?for=fetch") }

func (c *Client) health(ctx context.Context, path string) error {
	var answer struct {
		Ready bool `json:"ready"`
	}
	if err := c.get(ctx, path, &answer); err != nil {
		return err
	}
	if !answer.Ready {
		return errors.New("the relay is not ready")
	}
	return nil
}

// Deposit sends an encrypted envelope to the relay. It returns the id of the message in
// each recipient's mailbox.
func (c *Client) Deposit(ctx context.Context, envelope []byte) (ids []string, err error) {
	return c.DepositFrom(ctx, bytes.NewReader(envelope), int64(len(envelope)), Labels{})
}

// Labels are what a sender says about an envelope in the clear. The recipient's delivery policy may use
// them.
type Labels struct {
	Tag string        // "" for none
	TTL time.Duration // how long to keep the message, in whole seconds; 0 for as long as the relay does
}

func (l Labels) header() http.Header {
	h := http.Header{}
	if l.Tag != "" {
		h.Set("Holdmail-Tag", url.PathEscape(l.Tag))
	}
	if l.TTL > 0 {
		h.Set("Holdmail-TTL", strconv.FormatInt(int64(l.TTL/time.Second), 10))
	}
	return h
}

// DepositFrom is like Deposit, but reads the envelope while it sends it. size is the
// envelope's length in bytes, or -1 if it is unknown.
func (c *Client) DepositFrom(ctx context.Context, envelope io.Reader, size int64, labels Labels) (ids []string, err error) {
	var answer struct {
		IDs []string `json:"ids"`
	}
	err = c.call(ctx, request{
		method:    http.MethodPost,
		path:      "/api/v1/messages",
		header:    labels.header(),
		mediaType: envelopeType,
		body:      envelope,
		size:      size,
		isMail:    envelope != nil,
	}, &answer)
	if err == nil && len(answer.IDs) == 0 {
		err = fmt.Errorf("%w: it has no message id", errNotRelay)
	}
	return answer.IDs, cmp.Or(err, checkIDs(answer.IDs...))
}

// maxIDs is how many messages one call removes: the relay limits the size of the request.
const maxIDs = 10_000

// Remove removes messages from the owner's mailbox, in several calls if there are many. It
// returns how many there were.
func (c *Client) Remove(ctx context.Context, owner *identity.Identity, ids []string) (removed int, err error) {
	for {
		next := min(len(ids), maxIDs)
		err = c.withProof(ctx, owner, func(p Proof) error {
			n, err := c.removeWith(ctx, p, ids[:next])
			removed += n
			return err
		})
		ids = ids[next:]
		if err != nil || len(ids) == 0 {
			return removed, err
		}
	}
}

// removeWith is like Remove but uses a proof that the caller made.
func (c *Client) removeWith(ctx context.Context, p Proof, ids []string) (removed int, err error) {
	if ids == nil {
		ids = []string{} // the relay wants an array, not null
	}
	var answer struct {
		Removed int `json:"removed"`
	}
	err = c.post(ctx, "/api/v1/messages/remove", struct {
		Proof
		IDs     []string `json:"ids"`
		Archive bool     `json:"archive,omitempty"`
	}{p, ids, c.Archive}, &answer)
	return answer.Removed, err
}
