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
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
)

// envelopeType is the media type of an encrypted envelope.
const envelopeType = "application/didcomm-encrypted+json"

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

// acceptedTimeout is how long the body of a 202 may take.
const acceptedTimeout = 2 * time.Second

// Post sends an encrypted envelope to the URL of the client itself, as PostTo does.
func (c *Client) Post(ctx context.Context, envelope []byte) error {
	return c.PostTo(ctx, c.base, envelope)
}

// PostTo sends an encrypted envelope to an endpoint at the client's host, with its slash and its query, where
// DIDComm agents take mail. If the answer there confirms nothing, it deposits the envelope below the endpoint, as
// Archon's relays want. It returns nil only if an answer shows that the envelope has arrived: see docs/clients/deliver.md.
func (c *Client) PostTo(ctx context.Context, endpoint string, envelope []byte) error {
	_, err := posting.Send(posting.Endpoint, func(path posting.Path) posting.Answer {
		return c.postOnce(ctx, withPath(endpoint, path), envelope)
	})
	if errors.Is(err, posting.ErrUnconfirmed) {
		return fmt.Errorf("%w: it does not confirm the envelope", errNotRelay)
	}
	return err
}

// withPath appends path to an endpoint's path, and keeps the query.
func withPath(endpoint string, path posting.Path) string {
	if path == posting.Endpoint {
		return endpoint
	}
	base, _, _ := strings.Cut(endpoint, "?")
	return strings.TrimRight(base, "/") + string(path) + endpoint[len(base):]
}

func (c *Client) postOnce(ctx context.Context, url string, envelope []byte) posting.Answer {
	ctx, timer := idle.WithTimeout(ctx, c.IdleTimeout, 0)
	defer timer.Stop()
	res, err := c.send(ctx, request{
		method: http.MethodPost, url: url, mediaType: envelopeType,
		body: bytes.NewReader(envelope), size: int64(len(envelope)), again: envelope, isMail: true,
	}, timer)
	if err != nil {
		return posting.Answer{Err: err}
	}
	defer res.Body.Close()
	a := posting.Answer{Status: res.StatusCode, MediaType: res.Header.Get("Content-Type")}
	if a.Status == http.StatusAccepted { // it may confirm without a body, which must not hold up the sender
		defer time.AfterFunc(acceptedTimeout, timer.Stop).Stop()
	}
	a.Body, err = io.ReadAll(io.LimitReader(res.Body, maxShortAnswer))
	switch {
	case a.Status/100 != 2:
		a.Err = errorOf(res, a.Body)
	case err != nil && a.Status != http.StatusAccepted: // a part of a page may look like an empty answer
		return posting.Answer{Err: outageOf(ctx, fmt.Errorf("the answer was cut off: %w", err))}
	}
	return a
}

// Deliver asks the relay to deliver an encrypted envelope to the relay at endpoint. It
// returns the message ids from that relay, if there are any.
func (c *Client) Deliver(ctx context.Context, sender *identity.Identity, endpoint string, envelope []byte) (ids []string, err error) {
	if !utf8.Valid(envelope) { // encoding it as JSON would change it
		return nil, errors.New("the envelope is not text in UTF-8")
	}
	err = c.withProof(ctx, sender, func(p Proof) (err error) {
		ids, err = c.deliverWith(ctx, p, endpoint, envelope)
		return err
	})
	return ids, err
}

func (c *Client) deliverWith(ctx context.Context, p Proof, endpoint string, envelope []byte) (ids []string, err error) {
	var answer struct {
		IDs []string `json:"ids"`
	}
	r, err := jsonRequest("/api/v1/deliver", struct {
		Proof
		Endpoint string `json:"endpoint"`
		Message  string `json:"message"`
	}{p, endpoint, string(envelope)})
	if err != nil {
		return nil, err
	}
	r.isMail = len(envelope) > 0
	err = c.call(ctx, r, &answer)
	if err == nil && answer.IDs == nil { // every relay has a list, even if it is empty
		return nil, fmt.Errorf("%w: it does not confirm the envelope", errNotRelay)
	}
	return answer.IDs, cmp.Or(err, checkIDs(answer.IDs...))
}
