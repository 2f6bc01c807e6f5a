package didcomm_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/mailbox"
)

// decider makes the same decision for each mailbox, and records the labels that it gets.
type decider struct {
	mailbox.Decision
	labels []mailbox.Labels
}

func (d *decider) Decide(_ context.Context, _ []byte, labels mailbox.Labels, mailboxes []string, _ func(int64) error) ([]mailbox.Decision, error) {
	d.labels = append(d.labels, labels)
	return slices.Repeat([]mailbox.Decision{d.Decision}, len(mailboxes)), nil
}

func (d *decider) JobsStored() {}

// newDecider returns a relay whose policies are d.
func newDecider(d *decider) relay {
	r := newRelay("")
	r.api.Mailbox.(*mailbox.Service).Policies = d
	return r
}

func TestASenderCanLabelAnEnvelope(t *testing.T) {
	quoted, err := json.Marshal(envelope)
	if err != nil {
		t.Fatal(err)
	}
	inMessage := func(more string) string { return `{"message":` + string(quoted) + more + `}` }
	for _, tt := range []struct {
		name, path, body string
		headers          []string
		want             mailbox.Labels
	}{
		{"nothing", "/", envelope, nil, mailbox.Labels{}},
		{"persona", "/as/work", envelope, nil, mailbox.Labels{Persona: "work"}},
		{"persona, with a path behind it", "/as/Sales.Example/api/v1/messages", envelope, nil, mailbox.Labels{Persona: "sales.example"}},
		{"archive", "/archive", envelope, nil, mailbox.Labels{Archive: true}},
		{"archive, with a path behind it", "/archive/api/v1/messages", envelope, nil, mailbox.Labels{Archive: true}},
		{"members", "/", inMessage(`,"tag":"Legal","ttl":"24h"`), nil, mailbox.Labels{Tag: "Legal", TTL: 24 * time.Hour}},
		{"members before the message", "/", `{"ttl":90,"tag":"a \u0022b\u0022",` + inMessage("")[1:], nil, mailbox.Labels{Tag: `a "b"`, TTL: 90 * time.Second}},
		{"members of null", "/", inMessage(`,"tag":null,"ttl":null`), nil, mailbox.Labels{}},
		{"a ttl of 0", "/", inMessage(`,"tag":"a","ttl":0`), nil, mailbox.Labels{Tag: "a"}},
		{"a ttl of 0.0", "/", inMessage(`,"ttl": 0.0 `), nil, mailbox.Labels{}},
		{"a ttl of 0 beside the header", "/", inMessage(`,"ttl":0`), []string{"Holdmail-TTL", "3600"}, mailbox.Labels{TTL: time.Hour}},
		{"members of the envelope", "/", `{"tag":"AAAA","ttl":false,` + envelope[1:], nil, mailbox.Labels{}},
		{"headers", "/", envelope, []string{"Holdmail-Tag", "%C3%A9t%C3%A9%20%25", "Holdmail-TTL", "3600", "Holdmail-Forwarded", "1"},
			mailbox.Labels{Tag: "été %", TTL: time.Hour, Forwarded: true}},
		{"members count more than headers", "/", inMessage(`,"tag":"a","ttl":1`), []string{"Holdmail-Tag", "b", "Holdmail-TTL", "2"}, mailbox.Labels{Tag: "a", TTL: time.Second}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := &decider{}
			res, body := newDecider(d).call(t, "POST", tt.path, tt.body, tt.headers...)
			for i := range d.labels { // the time that the request took is subtracted
				d.labels[i].TTL = d.labels[i].TTL.Round(time.Second)
			}
			if res.StatusCode/100 != 2 || !slices.Equal(d.labels, []mailbox.Labels{tt.want}) {
				t.Errorf("response = %d %s, labels %+v, want %+v", res.StatusCode, body, d.labels, tt.want)
			}
		})
	}
}

func TestInvalidLabelsAreRefused(t *testing.T) {
	for _, tt := range []struct{ members, header, value, code string }{
		{`"tag":""`, "", "", "invalid_tag"},
		{`"tag":" "`, "", "", "invalid_tag"},
		{`"tag":1`, "", "", "invalid_tag"},
		{`"tag":"a\u0000"`, "", "", "invalid_tag"},
		{`"tag":["a"]`, "", "", "invalid_tag"},
		{`"x":1`, "Holdmail-Tag", "%", "invalid_tag"},
		{`"x":1`, "Holdmail-Tag", "%0A", "invalid_tag"},
		{`"ttl":-1`, "", "", "invalid_ttl"},
		{`"ttl":1.5`, "", "", "invalid_ttl"},
		{`"ttl":""`, "", "", "invalid_ttl"},
		{`"ttl":"soon"`, "", "", "invalid_ttl"},
		{`"ttl":true`, "", "", "invalid_ttl"},
		{`"ttl":{"a":1}`, "", "", "invalid_ttl"},
		{`"x":1`, "Holdmail-TTL", "0", "invalid_ttl"},
	} {
		t.Run(tt.members+tt.header+tt.value, func(t *testing.T) {
			d := &decider{}
			r := newDecider(d)
			res, body := r.call(t, "POST", "/", `{"message":"{}",`+tt.members+`}`, tt.header, tt.value)
			var answer struct{ Error, Code string }
			if err := json.Unmarshal([]byte(body), &answer); err != nil || res.StatusCode != 400 || answer.Code != tt.code || answer.Error == "" {
				t.Errorf("response = %d %s, want 400 with %s", res.StatusCode, body, tt.code)
			}
			if len(d.labels) > 0 || len(r.store.packed) > 0 {
				t.Error("the envelope reached the mailbox")
			}
		})
	}
}

func TestResponsesToRefusals(t *testing.T) {
	for _, tt := range []struct {
		refusal mailbox.Refusal
		status  int
		want    string
	}{
		{mailbox.Refusal{Code: "policy_rejected", Reason: 451}, 403, `{"error":"the recipient's delivery policy refuses this envelope","code":"policy_rejected","reason_code":451}`},
		{mailbox.Refusal{Code: "policy_rejected"}, 403, `{"error":"the recipient's delivery policy refuses this envelope","code":"policy_rejected","reason_code":0}`},
		{mailbox.Refusal{Code: "envelope_too_large"}, 413, `{"error":"the envelope is larger than its recipient allows","code":"envelope_too_large"}`},
		{mailbox.Refusal{Code: "persona_not_active"}, 404, `{"error":"the recipient has no such persona","code":"persona_not_active"}`},
	} {
		t.Run(fmt.Sprint(tt.refusal.Code, tt.refusal.Reason), func(t *testing.T) {
			r := newDecider(&decider{Decision: mailbox.Decision{Refused: &tt.refusal}})
			res, body := r.call(t, "POST", "/api/v1/messages", envelope)
			check(t, res, body, tt.status, tt.want)
		})
	}
}
