package didcomm_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

func TestOnlyAnOwnerThatAsksGetsItsLosses(t *testing.T) {
	const (
		fetch, report = "/api/v1/messages/fetch", "/delivery-policies/report"
		ask, named    = `,"losses":true`, `,"audience":"https://relay.example/didcomm"`
		losses        = `"losses":{"expired":{"count":3,"last":"2026-01-02T03:04:05Z"},"refused":{"count":0}}`
		message       = `{"id":"` + id1 + `","message":"m","received":"2026-01-02T03:04:05.000Z"}`
	)
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, tt := range []struct {
		name, path, signature, more string
		mail                        bool
		err                         error
		reads, status               int
		want                        string
	}{
		{"an ordinary fetch", fetch, "ann", "", false, nil, 0, 200, `{"messages":[]}`},
		{"an empty mailbox", fetch, "ann", ask, false, nil, 1, 200, `{` + losses + `,"messages":[]}`},
		{"before the mail", fetch, "ann", ask, true, nil, 1, 200, `{` + losses + `,"messages":[` + message + `]}`},
		{"the losses cannot be read", fetch, "ann", ask, true, errors.New("down"), 1, 200, `{"messages":[` + message + `]}`},
		{"a wrong value", fetch, "ann", `,"losses":1`, false, nil, 0, 400, `{"error":"losses must be true or false"}`},
		{"a wrong proof", fetch, "bob", ask, false, nil, 0, 401, `{"error":`},
		{"an ordinary report", report, "ann", named, false, nil, 0, 200, `{"targets":[],"deadLetters":[]}`},
		{"a report", report, "ann", named + ask, false, nil, 1, 200, `{"targets":[],"deadLetters":[],` + losses + `}`},
		{"a report with a wrong proof", report, "bob", named + ask, false, nil, 0, 401, `{"error":`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, reads := newRelay("https://relay.example/didcomm"), 0
			if tt.mail {
				r.store.messages = []storage.Message{{ID: id1, Received: at, Body: strings.NewReader("m")}}
			}
			r.api.Policies = &policyBook{}
			r.api.Report = func(context.Context, did.ID) (status.Routes, error) { return status.Routes{}, nil }
			r.api.Losses = func(_ context.Context, owner did.ID) (status.Losses, error) {
				reads++
				if owner != ann {
					t.Errorf("read the losses of %s, want %s", owner, ann)
				}
				return status.Losses{Expired: status.Loss{Count: 3, Last: at}, Left: status.Loss{Count: 9}}, tt.err
			}
			res, body := r.serve().call(t, "POST", tt.path, signed(ann, "valid", tt.signature, tt.more))
			if res.StatusCode != tt.status || !strings.HasPrefix(body, tt.want) || reads != tt.reads {
				t.Errorf("response = %d %s after %d reads, want %d %s after %d", res.StatusCode, body, reads, tt.status, tt.want, tt.reads)
			}
		})
	}
}

func TestARelayThatCountsNoLossesAnswersAsUsual(t *testing.T) {
	res, body := newRelay("").call(t, "POST", "/api/v1/messages/fetch", signed(ann, "valid", "ann", `,"losses":true`))
	check(t, res, body, 200, `{"messages":[]}`)
}
