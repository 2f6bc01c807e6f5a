// Package verdicttest has the table of answers that each sender of envelopes is tested against.
//
// It does not know what a sender does with a verdict.
package verdicttest

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
)

// Answer is what a server says to every request, and the verdict on that. No Answer confirms an envelope.
type Answer struct {
	Name   string
	Status int
	Body   string // labelled as JSON if it begins with a brace, and otherwise as HTML
	Header string // such as "Retry-After: 60"; may be ""
	Want   verdict.Verdict
}

// ServeHTTP reads the request, and gives the answer.
func (a Answer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // the answer is the same after an error
	if name, value, ok := strings.Cut(a.Header, ": "); ok {
		w.Header().Set(name, value)
	}
	w.Header().Set("Content-Type", "text/html")
	if strings.HasPrefix(a.Body, "{") {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(a.Status)
	_, _ = io.WriteString(w, a.Body) // the client may have left
}

// Answers returns the table.
func Answers() []Answer {
	const (
		none, now, size, good = verdict.NoWord, verdict.RefusedForNow, verdict.TooLarge, verdict.RefusedForGood

		page   = "<html><h1>Try again</h1></html>"
		closed = `{"error":"this relay keeps mail only for the owners on its list, and no recipient of this envelope is one of them"}`
	)
	payload := func(code string) string {
		return fmt.Sprintf(`{"success":false,"code":%q,"message":"no","details":{}}`, code)
	}
	twice := func(code, message string) string {
		return fmt.Sprintf(`{"success":false,"code":%q,"error":%[1]q,"message":%q,"details":{}}`, code, message)
	}
	return []Answer{
		{"holdmail, closed", 403, closed, "", good},
		{"holdmail, a policy", 403, `{"error":"no ads","code":"policy_rejected","reason_code":403}`, "", good},
		{"holdmail, no such persona", 404, `{"error":"the recipient has no such persona","code":"persona_not_active"}`, "", good},
		{"holdmail, no envelope", 400, `{"error":"not a DIDComm encrypted envelope: there is no ciphertext"}`, "", good},
		{"holdmail, no owner", 400, `{"error":"nobody can prove control of the recipient's DID: it has no valid signing key"}`, "", good},
		{"holdmail, a tag", 400, `{"error":"the tag is blank","code":"invalid_tag"}`, "", good},
		{"holdmail, its upload limit", 413, `{"error":"body is over the limit of 1000 bytes"}`, "", good},
		{"holdmail, the limit of a policy", 413, `{"error":"too large","code":"envelope_too_large"}`, "Holdmail-Refused-By: policy=1000", good},
		{"holdmail, full", 429, `{"error":"mailbox full"}`, "Retry-After: 60", now},
		{"holdmail, failing", 500, `{"error":"internal error"}`, "", now},
		{"holdmail, a slow upload", 408, `{"error":"body stalled"}`, "", now},
		{"holdmail, a broken upload", 400, `{"error":"body ended early"}`, "", none},
		{"holdmail, at another path", 404, `{"error":"no such call"}`, "", none},
		{"a 401 in a relay's words", 401, closed, "", now},

		{"the reference relay, no envelope", 400, `{"error":"Error: Not a DIDComm encrypted message"}`, "", good},
		{"the reference relay, without its Redis", 400, `{"error":"Error: Connection is closed."}`, "", none},

		{"OpenPayload, no envelope", 400, payload("invalid_envelope"), "", good},
		{"OpenPayload, a policy", 403, payload("policy_rejected"), "", good},
		{"OpenPayload, no such recipient", 404, payload("recipient_not_found"), "", good},
		{"OpenPayload, only a code", 409, `{"success":false,"code":"message_conflict"}`, "", good},
		{"OpenPayload, too large", 413, payload("payload_too_large"), "", good},
		{"OpenPayload, no route", 422, payload("no_delivery_route"), "", good},
		{"OpenPayload at holdmail, a bad request", 400, twice("invalid_request", "no"), "", good},
		{"OpenPayload, a broken upload", 400, twice("invalid_request", "body ended early"), "", none},
		{"OpenPayload, stopping", 503, payload("unavailable"), "", now},
		{"OpenPayload, full", 507, payload("storage_full"), "", now},

		{"a login page", 200, page, "", none},
		{"a login page in JSON", 200, `{"error":"log in"}`, "", none},
		{"no success", 200, `{"success":false,"message":"log in"}`, "", none},
		{"a firewall's challenge", 202, page, "", none},
		{"a redirect in a relay's words", 302, closed, "Location: /login", none},
		{"a proxy's 400", 400, page, "", none},
		{"a proxy's 400 in JSON", 400, `{"error":"Bad Request"}`, "", none},
		{"a proxy's 401", 401, "", "", none},
		{"a gateway's 402", 402, `{"error":"Payment required"}`, "", none},
		{"a proxy's 403", 403, page, "", none},
		{"a proxy's 403 that forges the header", 403, `{"error":"Forbidden"}`, "Holdmail-Refused-With: 403", none},
		{"a gateway's 403 with a code", 403, `{"success":false,"code":"forbidden","message":"blocked"}`, "", none},
		{"a gateway's 403 in the form of OpenPayload", 403, payload("FORBIDDEN"), "", none},
		{"a gateway's 403 that repeats its code", 403, twice("forbidden", "no"), "", none},
		{"a gateway's 400 with a common code", 400, payload("invalid_request"), "", none},
		{"a proxy's 404", 404, page, "", none},
		{"a proxy's 405", 405, page, "", none},
		{"a tunnel's 410 in JSON", 410, `{"error":"Gone"}`, "", none},
		{"a proxy's 413", 413, page, "", size},
		{"a proxy's 413 in JSON", 413, `{"error":"Payload Too Large"}`, "", size},
		{"a gateway's 422", 422, `{"error":"Unprocessable","code":"validation"}`, "", none},
		{"a proxy's rate limit", 429, page, "", now},
		{"a proxy whose relay is off", 502, page, "", none},
		{"a proxy that asks for a pause", 503, page, "Retry-After: 60", now},
	}
}
