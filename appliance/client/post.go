package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client/idle"
	"github.com/holdmail/holdmail/appliance/internal/posting"
)

// acceptedTimeout is how long the body of a 202 may take.
const acceptedTimeout = 2 * time.Second

// Post sends an encrypted envelope to the URL of the client itself, as PostTo does.
func (c *Client) Post(ctx context.Context, envelope []byte) error {
	return c.PostTo(ctx, c.base, envelope)
}

// PostTo sends an encrypted envelope to an endpoint at the client's host, with its slash and its query, where
// DIDComm agents take mail. If the answer there confirms nothing, it deposits the envelope below the endpoint, as
// Archon's relays want. It returns nil only if an answer shows that the envelope has arrived: see docs/deliver.md.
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
	ctx, timer := idle.WithTimeout(ctx, c.idleTimeout(), 0)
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
