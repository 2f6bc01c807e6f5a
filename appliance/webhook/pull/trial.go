package pull

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// Test posts an event to the URL of a hook, signed as its sender would. It returns the token that the event has as
// journal.Entry.Trial, and the response that a sender would get, with the start of its body. A Pull never takes the event
// for a repeat of another, and it supersedes none.
//
// A nil body means an object that meets the conditions of the hook. eventType replaces the type in a body. If it is empty
// and the hook accepts exactly one type, an untyped event gets that type, unless that would change the given body.
//
// For a hook with hmac: in Verify, Test signs with the hash, the encoding and the prefix of model, a request that has
// passed the check. A model without a signature gives SHA-256 in hex.
func (r *Relay) Test(ctx context.Context, key seal.Key, h Hook, eventType string, body []byte, model webhook.Request) (token string, answer webhook.Response, err error) {
	request, token, err := newTrial(r.base, key, h, eventType, body, model)
	if err != nil {
		return "", answer, err
	}
	answer, err = r.post(ctx, request)
	return token, answer, r.cleanError(err)
}

// newTrial returns the request of Test to a relay.
func newTrial(relay string, key seal.Key, h Hook, eventType string, body []byte, model webhook.Request) (r webhook.Request, token string, err error) {
	sender, _ := signature.Of(h.Verify) // the zero Sender signs nothing
	if err := h.checkTrial(sender, eventType); err != nil {
		return r, "", err
	}
	event := signature.Event{URL: h.URL(cmp.Or(h.Relay, relay)), ID: uuid.NewV4().String(), Body: body, Conditions: h.If, Type: eventType}
	signedURL := event.URL
	if !h.accepts("") {
		event.URL += (&url.URL{Path: h.Paths[0]}).EscapedPath()
	}
	if len(h.On) == 1 && !strings.HasSuffix(h.On[0], "*") {
		event.DefaultType = h.On[0]
	}
	secret := cmp.Or(h.Secrets...)
	if r, err = sender.Like(model, h.Secrets).Imitate(event, secret, time.Now()); err != nil {
		return r, "", err
	}
	token = event.ID
	if h.Verify != "" {
		token += "_" + secretTag(secret, event.ID, r.Body)
	}
	proof, err := trialProof(key, h, token, r.Body)
	r.URL = h.URL(relay) + strings.TrimPrefix(r.URL, signedURL)
	r.Headers = append(r.Headers, [2]string{trialHeader, token + "." + proof})
	return r, token, err
}

// checkTrial returns an error if the sender of a hook cannot be imitated with a type of event, which may be "".
func (h Hook) checkTrial(sender signature.Sender, eventType string) error {
	switch types, err := eventfilter.ParseTypes(eventType); {
	case h.Verify != "" && len(h.Secrets) == 0:
		return fmt.Errorf("the event cannot be signed, because the hook has no secret: run holdmail hook secret %s", h.Name)
	case eventType == "":
		return nil
	case h.Verify == "":
		return fmt.Errorf("only a sender's events have a type, and the hook names none: run holdmail hook set %s --verify SENDER", h.Name)
	case !sender.HasTypes():
		return fmt.Errorf("the events of %s have no type", sender.Name)
	case err != nil || types[0] != eventType || strings.Contains(eventType, "*"):
		return errors.New("want one type of event, such as push")
	}
	return nil
}

// post sends a request as a sender does, without the token of this computer.
func (r *Relay) post(ctx context.Context, request webhook.Request) (webhook.Response, error) {
	ctx, timer := idle.WithTimeout(ctx, r.connections.rule.Extend(r.idleTimeout), MaxDeadline)
	defer timer.Stop()
	req, err := http.NewRequestWithContext(ctx, request.Method, request.URL, bytes.NewReader(request.Body))
	if err != nil {
		return webhook.Response{}, errors.Unwrap(err) // this leaves out the URL, which is a secret
	}
	if len(request.Body) > 0 {
		req.Body = io.NopCloser(timer.Upload(req.Body))
	}
	for _, header := range request.Headers {
		req.Header.Add(header[0], header[1])
	}
	res, err := r.http.Do(req)
	if err != nil {
		return webhook.Response{}, fmt.Errorf("the relay cannot be reached: %w", errors.Unwrap(err))
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxShortAnswerBytes)) // the status is what counts
	return webhook.Response{Status: res.StatusCode, Body: body}, nil
}

// trialHeader marks an event of holdmail hook test. Its value is a token, a dot and trialProof.
const trialHeader = "Holdmail-Test"

// trialProof returns a MAC that proves a test event to come from the key's owner. Otherwise anybody could mark a real
// event as a test, which would keep it from superseding older events.
func trialProof(key seal.Key, h Hook, token string, body []byte) (string, error) {
	secret, err := key.Derive("holdmail/test/v1")
	if err != nil {
		return "", err
	}
	mac := hmac.New(sha256.New, secret)
	for _, s := range []string{h.ID, token, string(body)} {
		identity.WriteWithLength(mac, s)
	}
	return hex.EncodeToString(mac.Sum(nil)), nil
}

// trialOf returns the token of an event of holdmail hook test, and "" for all other requests.
func trialOf(key seal.Key, h Hook, r webhook.Request) string {
	values := r.Values(trialHeader)
	if len(values) != 1 {
		return ""
	}
	token, proof, _ := strings.Cut(values[0], ".")
	if want, err := trialProof(key, h, token, r.Body); err != nil || !hmac.Equal([]byte(proof), []byte(want)) {
		return ""
	}
	return token
}

// secretTag returns the suffix of a signed test event's token, a MAC derived from the hook's secret. An attacker who has
// only seen a signed request cannot compute it, and so cannot replay that request as a test.
func secretTag(secret, id string, body []byte) string {
	key := sha256.Sum256([]byte("holdmail/test/v1 " + secret)) // use a derived key, so that the tag is never a valid sender signature
	mac := hmac.New(sha256.New, key[:])
	identity.WriteWithLength(mac, id)
	mac.Write(body)
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// signedTrialID returns the id of an event of holdmail hook test that has the tag of a secret, and otherwise "".
func signedTrialID(h Hook, r webhook.Request) string {
	token, _, _ := strings.Cut(cmp.Or(r.Values(trialHeader)...), ".")
	id, tag, found := strings.Cut(token, "_")
	isTag := func(secret string) bool { return hmac.Equal([]byte(tag), []byte(secretTag(secret, id, r.Body))) }
	if !found || !slices.ContainsFunc(h.Secrets, isTag) {
		return ""
	}
	return id
}
