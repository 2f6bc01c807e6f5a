package didcomm_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/didcomm"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

var _ didcomm.Outbound = (*deliver.Service)(nil)

// outboundRecorder records the deliveries that the API starts.
type outboundRecorder struct {
	delivered []string
	limits    []quota.Limit // of the last delivery
	err       error
}

func (o *outboundRecorder) Deliver(_ context.Context, endpoint string, packed []byte, limits ...quota.Limit) ([]string, error) {
	o.delivered = append(o.delivered, endpoint+" "+string(packed))
	o.limits = limits
	return []string{"there"}, o.err
}

// delivery returns the members of a delivery besides the proof.
func delivery(endpoint, message string) string {
	return fmt.Sprintf(`,"endpoint":%q,"message":%q`, endpoint, message)
}

func newDeliverer() (relay, *outboundRecorder) {
	r, o := newRelay(""), &outboundRecorder{}
	r.api.Outbound = o
	return r, o
}

func TestDeliver(t *testing.T) {
	r, o := newDeliverer()
	want := quota.Limit{Name: "ann", Max: 3}
	r.api.DeliverLimits = func(*http.Request) []quota.Limit { return []quota.Limit{want} }
	res, body := r.call(t, "POST", "/api/v1/deliver", signed(ann, "valid", "ann", delivery("https://relay.example", envelope)))
	check(t, res, body, 200, `{"ids":["there"]}`)
	if !slices.Equal(o.delivered, []string{"https://relay.example " + envelope}) || !slices.Equal(o.limits, []quota.Limit{want}) {
		t.Errorf("delivered %q with the limits %v", o.delivered, o.limits)
	}
	res, body = r.call(t, "POST", "/api/v1/deliver", signed(ann, "valid", "ann", delivery("https://relay.example", envelope)+`,"next":true`))
	check(t, res, body, 200, `{"ids":["there"],"challenge":"next-1"}`)
	if got := res.Header.Get("Cache-Control"); got != "no-store" {
		t.Errorf("Cache-Control = %q", got)
	}
}

func TestAnEmptyDeliveryOnlyShowsThatTheOwnerIsServed(t *testing.T) {
	r, o := newDeliverer()
	res, body := r.call(t, "POST", "/api/v1/deliver", signed(ann, "valid", "ann", delivery("", "")))
	check(t, res, body, 400, `{"error":"invalid endpoint URL"}`)
	if o.delivered != nil {
		t.Errorf("delivered %q, want nothing", o.delivered)
	}
}

func TestInvalidDeliveriesAreRefused(t *testing.T) {
	valid := delivery("https://relay.example", envelope)
	for name, tt := range map[string]struct {
		body     string
		status   int
		message  string
		redeemed int
	}{
		"no proof":              {`{"endpoint":"https://relay.example","message":"x"}`, 400, "did, challenge and signature are required", 0},
		"invalid JSON":          {`{"did":`, 400, "body is not a JSON object", 0},
		"no endpoint":           {signed(ann, "valid", "ann", `,"message":"x"`), 400, "endpoint and message are required", 1},
		"no message":            {signed(ann, "valid", "ann", `,"endpoint":"https://relay.example"`), 400, "endpoint and message are required", 1},
		"message is an object":  {signed(ann, "valid", "ann", `,"endpoint":"https://relay.example","message":`+envelope), 400, "endpoint and message are required", 1},
		"endpoint is a number":  {signed(ann, "valid", "ann", `,"endpoint":1,"message":"x"`), 400, "endpoint and message are required", 1},
		"invalid text":          {signed(ann, "valid", "ann", `,"endpoint":"https://relay.example","message":"\ud800"`), 400, "message is not Unicode text", 1},
		"next is not a boolean": {signed(ann, "valid", "ann", valid+`,"next":1`), 400, "next must be true or false", 1},
		"used challenge":        {signed(ann, "used", "ann", valid), 401, "invalid or expired challenge", 1},
		"wrong signature":       {signed(ann, "valid", "bob", valid), 401, "signature verification failed", 1},
		"not a bare DID":        {signed(ann+"#k", "valid", "ann", valid), 400, "did is not a bare DID", 1},
		"unreachable resolver":  {signed("did:cid:unreachable", "valid", "ann", valid), 503, "the DID cannot be resolved now", 1},
	} {
		t.Run(name, func(t *testing.T) {
			r, o := newDeliverer()
			res, body := r.call(t, "POST", "/api/v1/deliver", tt.body)
			check(t, res, body, tt.status, fmt.Sprintf(`{"error":%q}`, tt.message))
			if o.delivered != nil || len(r.verifier.redeemed) != tt.redeemed {
				t.Errorf("delivered %q, used up %d challenges, want %d", o.delivered, len(r.verifier.redeemed), tt.redeemed)
			}
		})
	}
}

func TestResponsesToFailedDeliveries(t *testing.T) {
	for _, tt := range []struct {
		err     error
		status  int
		message string
		retry   int
	}{
		{&safehttp.Failure{Party: safehttp.Host, Message: "the host is unreachable", Cause: errors.New("dial tcp 10.0.0.1:443")}, 502, "the host is unreachable", 0},
		{&safehttp.Failure{Party: safehttp.Relay, Message: "the endpoint answered 503", Status: 503, RetryAfter: 7 * time.Second}, 502, "delivery to relay.example:8443 failed: 503", 7},
		{&safehttp.Failure{Party: safehttp.Relay, Message: "the endpoint redirects", Status: 307}, 502, "delivery to relay.example:8443 failed: endpoint redirected (307); redirects are not followed", 0},
		{&safehttp.Failure{Party: safehttp.Relay, Message: "the endpoint did not answer in time"}, 502, "the endpoint did not answer in time", 0},
		{safehttp.ErrEndpoint, 400, "invalid endpoint URL", 0},
		{fmt.Errorf("%w: its port is not valid", safehttp.ErrEndpoint), 400, "invalid endpoint URL: its port is not valid", 0},
		{fmt.Errorf("%w: %w", safehttp.ErrEndpoint, safehttp.ErrNotHTTPS), 400, "clearnet endpoint must use https", 0},
		{fmt.Errorf("%w: it is not valid JSON", mailbox.ErrNotEnvelope), 400, "not a DIDComm encrypted envelope: it is not valid JSON", 0},
		{deliver.ErrBusy, 503, "too many deliveries are under way", 10},
		{deliver.ErrStopping, 503, "this relay is stopping", 10},
		{storage.ErrFull, 429, "mailbox full", 60}, // a mailbox of this relay
	} {
		t.Run(tt.message, func(t *testing.T) {
			r, o := newDeliverer()
			o.err = tt.err
			res, body := r.call(t, "POST", "/api/v1/deliver", signed(ann, "valid", "ann", delivery("https://Relay.example:8443/didcomm", envelope)+`,"next":true`))
			check(t, res, body, tt.status, fmt.Sprintf(`{"error":%q}`, tt.message))
			if got := res.Header.Get("Retry-After"); got != map[bool]string{true: strconv.Itoa(tt.retry)}[tt.retry > 0] {
				t.Errorf("Retry-After = %q, want %d", got, tt.retry)
			}
			if r.verifier.issued != 0 {
				t.Error("a failed call issued a challenge")
			}
		})
	}
}
