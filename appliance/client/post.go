package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/idle"
)

// Post sends an encrypted envelope to the URL of the client itself, where DIDComm agents take mail. If that URL takes
// none, it deposits the envelope below it, as Archon's relays want. A web page is not taken for a confirmation.
func (c *Client) Post(ctx context.Context, envelope []byte) error {
	first := c.postAtEndpoint(ctx, envelope)
	if !errors.Is(first, errNotRelay) && !hasStatus(first, http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect,
		http.StatusPermanentRedirect, http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusNotFound, http.StatusMethodNotAllowed) {
		return first
	}
	_, err := c.Deposit(ctx, envelope)
	if hasStatus(err, http.StatusNotFound, http.StatusMethodNotAllowed) {
		return first
	}
	return err
}

func (c *Client) postAtEndpoint(ctx context.Context, envelope []byte) error {
	ctx, timer := idle.WithTimeout(ctx, c.idleTimeout(), 0)
	defer timer.Stop()
	r := request{method: http.MethodPost, mediaType: envelopeType, body: bytes.NewReader(envelope), size: int64(len(envelope))}
	res, err := c.send(ctx, r, timer)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	switch {
	case res.StatusCode/100 != 2:
		return readError(res)
	case res.StatusCode != http.StatusAccepted && isWebPage(res):
		return errNotRelay
	}
	return nil
}

// isWebPage reports whether an answer is HTML, by its type or, if it names none, by its beginning.
func isWebPage(res *http.Response) bool {
	mediaType := strings.ToLower(res.Header.Get("Content-Type"))
	if mediaType == "" {
		start, _ := io.ReadAll(io.LimitReader(res.Body, 512)) // the status stands if the body breaks off
		mediaType = http.DetectContentType(start)
	}
	return strings.HasPrefix(mediaType, "text/html") || strings.HasPrefix(mediaType, "application/xhtml")
}

func hasStatus(err error, statuses ...int) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(statuses, refused.Status)
}
