package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/client/idle"
)

const (
	usualUploadLimit = 5 << 20 // of a relay that names none, in bytes
	maxUploadLimit   = 1 << 30 // that a relay can be set to
)

// postToEndpoint checks that an envelope for the endpoint itself reaches the mailbox. The status alone proves
// nothing: a proxy may answer in the relay's place.
func (t *trial) postToEndpoint(ctx context.Context) error {
	envelope := identity.SampleEnvelope(sampleBytes, t.owner.KeyID())
	answer := t.relay.postOnce(ctx, t.relay.base, envelope)
	t.sent(envelope, answer.Err)
	switch {
	case t.closed && isNotKept(answer.Err):
		return nil
	case answer.IsMissing():
		return warning(fmt.Sprintf("a POST to %s gets %d, so standard DIDComm senders and Archon's newer relays cannot deliver here; "+
			"a proxy must pass on this path too", t.relay.base, answer.Status))
	case answer.Err != nil:
		return answer.Err
	}
	if !t.closed {
		if err := t.fetch(ctx); err != nil {
			return err
		}
	}
	if len(t.fetched) == 0 {
		t.stored = false
		return fmt.Errorf("the answer is %d, but nothing was stored, so senders lose mail: a proxy must pass on %s itself, too", answer.Status, t.relay.base)
	}
	t.id = t.fetched[0].ID
	return inTurn(ctx, t.compare, t.remove, t.empty)
}

// sendLargest checks that an envelope at the relay's limit arrives and comes back. A closed relay reads all of it
// before it refuses it.
func (t *trial) sendLargest(ctx context.Context) error {
	limit, named, err := t.relay.uploadLimit(ctx)
	if err != nil {
		return err
	}
	t.relay.MaxAnswer = max(t.relay.MaxAnswer, limit+maxShortAnswer)
	err = t.depositEnvelope(ctx, envelopeOfSize(limit, t.owner.KeyID()))
	refused, answered := errors.AsType[*Error](err)
	switch {
	case t.closed && isNotKept(err):
	case answered && named && (refused.Status == http.StatusRequestEntityTooLarge || !refused.ByRelay):
		return fmt.Errorf("the relay takes %d bytes, but something in front of it answers %d: %s", limit, refused.Status, proxyAdvice(limit))
	case err != nil && !answered && ctx.Err() == nil:
		return fmt.Errorf("with %d bytes: %w; behind a proxy, %s", limit, err, proxyAdvice(limit))
	case err != nil:
		return fmt.Errorf("with %d bytes: %w", limit, err)
	default:
		if err := inTurn(ctx, t.fetch, t.compare, t.remove, t.empty); err != nil {
			return err
		}
	}
	if !named {
		return warning(fmt.Sprintf("the relay does not name its limit; the usual %d bytes have passed", limit))
	}
	return nil
}

// proxyAdvice names the settings with which the usual proxies let an envelope of limit bytes pass.
func proxyAdvice(limit int64) string {
	const mib = 1 << 20
	return fmt.Sprintf("raise the proxy's limits: for nginx client_max_body_size %dm, for Caddy max_size, for Traefik maxRequestBodyBytes and readTimeout",
		(limit+mib-1)/mib)
}

// uploadLimit returns the size of the largest envelope that the relay takes, and whether the relay has named it.
func (c *Client) uploadLimit(ctx context.Context) (limit int64, named bool, err error) {
	ctx, timer := idle.WithTimeout(ctx, c.idleTimeout(), 0)
	defer timer.Stop()
	res, err := c.send(ctx, request{method: http.MethodGet, path: "/health"}, timer)
	if err != nil {
		return 0, false, err
	}
	defer res.Body.Close()
	text := res.Header.Get("Holdmail-Upload-Limit")
	if text == "" {
		return usualUploadLimit, false, nil
	}
	if limit, err = strconv.ParseInt(text, 10, 64); err != nil || limit < 1 || limit > maxUploadLimit {
		return 0, false, fmt.Errorf("%w: it names the limit %+.40q", errNotRelay, text)
	}
	return limit, true, nil
}

// envelopeOfSize returns a sample envelope of exactly size bytes, or the smallest possible one if size is too small.
func envelopeOfSize(size int64, kid string) []byte {
	room := max(int(size)-len(identity.SampleEnvelope(0, kid)), 4)
	envelope := identity.SampleEnvelope(room/4*3, kid)
	padding := bytes.Repeat([]byte(" "), room%4) // base64 grows by four characters
	return append(append(envelope[:len(envelope)-1], padding...), '}')
}

// inTurn calls the functions until one fails.
func inTurn(ctx context.Context, all ...func(context.Context) error) error {
	for _, do := range all {
		if err := do(ctx); err != nil {
			return err
		}
	}
	return nil
}
