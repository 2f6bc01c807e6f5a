package didcomm_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
)

const packedType = "application/didcomm-encrypted+json"

// spaced is an envelope with white space, unusual numbers and escapes.
const spaced = "\n{ \"recipients\" : [ {\"header\":{\"kid\":\"did:cid:ann#k1\"}} ],\r\n\t\"n\": 1.50e+3, \"s\" : \"\\u0041 \\/ \\ud800\",\n \"protected\" : \"e30\", \"ciphertext\":\"A A\" , \"n\" : -0 }\n"

// compacted is the packed envelope if spaced is sent in form 3.
const compacted = `{"recipients":[{"header":{"kid":"did:cid:ann#k1"}}],"n":1.50e+3,"s":"\u0041 \/ \ud800","protected":"e30","ciphertext":"A A","n":-0}`

func TestDepositAcceptsThreeForms(t *testing.T) {
	quoted, err := json.Marshal(spaced)
	if err != nil {
		t.Fatal(err)
	}
	inMessage := `{"message":` + string(quoted) + `}`
	for _, tt := range []struct {
		name, mediaType, body string
		want                  string // packed
	}{
		{"1: packed", packedType, spaced, spaced},
		{"1: parameters and letter case", "Application/DIDComm-Encrypted+JSON; charset=utf-8", spaced, spaced},
		{"1: text", "text/plain;charset=UTF-8", spaced, spaced},
		{"1: text of another type", "TEXT/x-envelope", spaced, spaced},
		{"1: byte order mark", packedType, "\uFEFF" + spaced, spaced},
		{"2: message", "application/json", inMessage, spaced},
		{"2: without a type", "", inMessage, spaced},
		{"2: octet stream", "application/octet-stream", inMessage, spaced},
		{"2: beside other members", "application/json", `{"a":{},"message":` + string(quoted) + `,"ids":[1]}`, spaced},
		{"2: the last message counts", "application/json", `{"message":"{}","message":` + string(quoted) + `}`, spaced},
		{"3: object", "application/json", spaced, compacted},
		{"3: without a type", "", spaced, compacted},
		{"3: older media type", "application/didcomm-envelope-enc", spaced, compacted},
		{"3: media type of agents", "application/ssi-agent-wire", spaced, compacted},
		{"3: byte order mark", "application/json", "\uFEFF" + spaced, compacted},
		{"3: message is not a string", "application/json", strings.Replace(envelope, "{", `{"message":1,`, 1), strings.Replace(envelope, "{", `{"message":1,`, 1)},
		{"3: message is empty", "application/json", strings.Replace(envelope, "{", `{"message":"",`, 1), strings.Replace(envelope, "{", `{"message":"",`, 1)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newRelay("")
			res, body := r.call(t, "POST", "/api/v1/messages", tt.body, "Content-Type", tt.mediaType)
			check(t, res, body, 200, `{"ids":["`+id1+`"]}`)
			if len(r.store.packed) != 1 || r.store.packed[0] != tt.want {
				t.Errorf("packed = %q, want %q", r.store.packed, tt.want)
			}
		})
	}
}

func TestDepositReturnsOneIDPerMailbox(t *testing.T) {
	two := strings.Replace(envelope, `]`, `,{"header":{"kid":"did:cid:bob#k"}},{"header":{"kid":"did:cid:ann#k2"}}]`, 1)
	r := newRelay("")
	res, body := r.call(t, "POST", "/api/v1/messages", two, "Content-Type", packedType)
	check(t, res, body, 200, `{"ids":["`+id1+`","`+id2+`"]}`)
}

func TestDepositRefusesInvalidBodies(t *testing.T) {
	notEnvelope := mailbox.ErrNotEnvelope.Error()
	for _, tt := range []struct {
		name, mediaType, body string
		status                int
		message               string // a part of the error
	}{
		{"an empty body", "", "", 400, notEnvelope},
		{"text that is not an envelope", "text/plain", "hello", 400, "expected a JSON object"},
		{"message in the packed form", packedType, `{"message":"{}"}`, 400, "no ciphertext"},
		{"invalid JSON", "application/json", `{"a":`, 400, "not valid JSON"},
		{"array", "application/json", `[]`, 400, "expected a JSON object"},
		{"message is not an envelope", "application/json", `{"message":"hello"}`, 400, "expected a JSON object"},
		{"compact JWE", packedType, "e30..AA.AA.AA", 400, "compact"},
		{"compact JWE without a type", "", "e30..AA.AA.AA", 400, "compact"},
		{"compact JWE as message", "application/json", `{"message":"e30..AA.AA.AA"}`, 400, "compact"},
		{"message is not Unicode", "application/json", `{"message":"\ud800"}`, 400, "Unicode"},
		{"not UTF-8", packedType, strings.Replace(envelope, "AA", "\xff", 1), 400, "UTF-8"},
		{"too many recipients", packedType, strings.Replace(envelope, `]`, strings.Repeat(`,{"header":{"kid":"did:cid:ann"}}`, 3)+`]`, 1), 400, "more than 3"},
		{"a body over the limit", packedType, strings.Repeat("a", uploadLimit+1), 413, "limit"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newRelay("")
			res, body := r.call(t, "POST", "/api/v1/messages", tt.body, "Content-Type", tt.mediaType)
			if res.StatusCode != tt.status || !strings.Contains(body, tt.message) || !strings.HasPrefix(body, `{"error":"`) {
				t.Errorf("response = %d %s, want %d with %q", res.StatusCode, body, tt.status, tt.message)
			}
			if len(r.store.packed) != 0 {
				t.Errorf("stored %q", r.store.packed)
			}
		})
	}
}

func TestDepositAcceptsABodyOfExactlyTheLimit(t *testing.T) {
	packed := envelope + strings.Repeat(" ", uploadLimit-len(envelope))
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	if _, err := z.Write([]byte(packed)); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	for encoding, body := range map[string]string{"identity": packed, "gzip": zipped.String()} {
		r := newRelay("")
		res, response := r.call(t, "POST", "/api/v1/messages", body, "Content-Type", packedType, "Content-Encoding", encoding)
		check(t, res, response, 200, `{"ids":["`+id1+`"]}`)
		if len(r.store.packed) != 1 || r.store.packed[0] != packed {
			t.Errorf("%s: the envelope was changed", encoding)
		}
	}
}

func FuzzDepositForms(f *testing.F) {
	for _, mediaType := range []string{packedType, "application/json", "", "text/plain"} {
		for _, body := range []string{envelope, spaced, `{"message":"{}"}`, `{"message":"\ud800"}`, "e30..AA.AA.AA", `{"a":`, "\uFEFF{}"} {
			f.Add(mediaType, body)
		}
	}
	f.Fuzz(func(t *testing.T, mediaType, body string) {
		r := newRelay("")
		res, response := r.call(t, "POST", "/api/v1/messages", body, "Content-Type", mediaType)
		if !json.Valid([]byte(response)) {
			t.Fatalf("response = %s", response)
		}
		switch res.StatusCode {
		case 400, 413:
			if len(r.store.packed) != 0 {
				t.Fatal("a refused envelope was stored")
			}
		case 200:
			packed := r.store.packed[0]
			if _, err := mailbox.Recipients([]byte(packed), 3); err != nil {
				t.Fatalf("stored %q: %v", packed, err)
			}
		default:
			t.Fatalf("status = %d", res.StatusCode)
		}
	})
}

func BenchmarkDeposit(b *testing.B) {
	packed := strings.Replace(envelope, "AA", strings.Repeat("A", 1024-len(envelope)+2), 1)
	for _, mediaType := range []string{packedType, "application/json"} {
		b.Run(fmt.Sprintf("1KiB %s", mediaType), func(b *testing.B) {
			r := newRelay("")
			b.SetBytes(int64(len(packed)))
			b.ReportAllocs()
			for b.Loop() {
				r.store.packed = r.store.packed[:0]
				if res, body := r.call(b, "POST", "/api/v1/messages", packed, "Content-Type", mediaType); res.StatusCode != 200 {
					b.Fatal(body)
				}
			}
		})
	}
}

func TestADepositAtTheEndpointItselfIsAccepted(t *testing.T) {
	r := newRelay("")
	res, body := r.call(t, "POST", "/", envelope, "Content-Type", packedType)
	check(t, res, body, 202, `{"ids":["`+id1+`"]}`)
	if len(r.store.packed) != 1 {
		t.Errorf("packed = %q", r.store.packed)
	}
	res, body = r.call(t, "POST", "/", strings.Replace(envelope, "did:cid:ann", "did:key:zabc", 1), "Content-Type", packedType)
	check(t, res, body, 400, `{"error":"nobody can prove control of the recipient's DID: it has no valid signing key"}`)
}

func TestTheEndpointDescribesItself(t *testing.T) {
	res, body := newRelay("").call(t, "GET", "/", "")
	if res.StatusCode != 200 || res.Header.Get("Content-Type") != "text/plain; charset=utf-8" || !strings.Contains(body, "DIDComm mailbox") {
		t.Errorf("answer = %d %v %q", res.StatusCode, res.Header, body)
	}
}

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
			r := newDecider(&decider{Refused: &tt.refusal})
			res, body := r.call(t, "POST", "/api/v1/messages", envelope)
			check(t, res, body, tt.status, tt.want)
		})
	}
}
