package posting_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
)

// status is the error of an answer other than 2xx. It is 0 for a timeout.
type status int

func (s status) Error() string { return fmt.Sprint(int(s)) }

func answer(code int, mediaType, body string) posting.Answer {
	a := posting.Answer{Status: code, MediaType: mediaType, Body: []byte(body)}
	if code/100 != 2 {
		a.Err = status(code)
	}
	return a
}

func bare(code int) posting.Answer { return answer(code, "", "") }

func refusal(code int, text, reason string) posting.Answer {
	return answer(code, "application/json", fmt.Sprintf(`{"error":%q,"code":%q}`, text, reason))
}

// outcome returns the number of posts, and "direct", "arrived", "unconfirmed" or the status that Send reports.
func outcome(first posting.Path, endpoint, messages posting.Answer) string {
	posts := 0
	receipt, err := posting.Send(first, func(path posting.Path) posting.Answer {
		posts++
		if path == posting.Endpoint {
			return endpoint
		}
		return messages
	})
	switch {
	case errors.Is(err, posting.ErrUnconfirmed):
		return fmt.Sprint(posts, " unconfirmed")
	case err != nil:
		return fmt.Sprint(posts, " ", err)
	case receipt.Direct:
		return fmt.Sprint(posts, " direct")
	}
	return fmt.Sprint(posts, " arrived")
}

func TestOnlyEvidenceConfirmsAnEnvelope(t *testing.T) {
	ids, page := answer(200, "application/json", `{"ids":["a"]}`), answer(200, "text/html", "Welcome")
	closed := refusal(403, mailbox.ErrNotKept.Error(), "")
	for _, tt := range []struct {
		name                       string
		endpoint, messages         posting.Answer
		fromEndpoint, fromMessages string
	}{
		{"holdmail", answer(202, "application/json", `{"ids":["a"]}`), ids, "1 direct", "1 arrived"},
		{"an older relay of Archon", bare(404), ids, "2 arrived", "1 arrived"},
		{"behind a paywall", bare(402), ids, "2 arrived", "1 arrived"},
		{"behind nginx, which adds a slash", bare(301), ids, "2 arrived", "1 arrived"},
		{"behind Caddy, which answers all else", bare(200), ids, "2 arrived", "1 arrived"},
		{"the same, closed", bare(200), closed, "2 403", "1 403"},
		{"the same, down", bare(200), bare(502), "2 502", "1 502"},
		{"the same, without the persona", bare(200), refusal(404, "no", mailbox.PersonaNotActive), "2 404", "1 404"},
		{"below a web site", page, ids, "2 arrived", "1 arrived"},

		{"an agent", bare(202), bare(404), "1 direct", "2 direct"},
		{"an agent without content", bare(204), bare(405), "1 direct", "2 direct"},
		{"Veramo", answer(200, "application/json", `{"id":"1"}`), bare(404), "1 direct", "2 direct"},
		{"JSON without its type", answer(200, "text/html", `{"id":"1"}`), bare(404), "1 direct", "2 direct"},
		{"a word labelled as HTML", answer(202, "text/html", "Accepted"), bare(404), "1 direct", "2 direct"},
		{"other paths are bad requests", bare(202), bare(400), "1 direct", "2 direct"},
		{"other paths need a login", bare(202), refusal(401, "unauthorized", ""), "1 direct", "2 direct"},
		{"other paths are forbidden", bare(202), refusal(403, "missing API key", "denied"), "1 direct", "2 direct"},
		{"an empty 200", bare(200), bare(404), "2 arrived", "2 arrived"},
		{"a plain 200", answer(200, "text/plain", "OK"), bare(405), "2 arrived", "2 arrived"},
		{"a number is plain", answer(200, "text/plain", "1"), bare(404), "2 arrived", "2 arrived"},

		{"an empty 200 beside a login", bare(200), bare(401), "2 401", "2 401"},
		{"an empty 200 for all paths", bare(200), bare(200), "2 unconfirmed", "1 unconfirmed"},
		{"a web site", page, bare(404), "2 unconfirmed", "2 unconfirmed"},
		{"a page without its type", answer(200, "", "\uFEFF\n<!DOCTYPE html>"), bare(404), "2 unconfirmed", "2 unconfirmed"},
		{"a firewall's page with a 202", answer(202, "text/html", "<html>"), bare(404), "2 unconfirmed", "2 unconfirmed"},
		{"an error with a 200", answer(200, "application/json", `{"error":"not found"}`), bare(404), "2 unconfirmed", "2 unconfirmed"},
		{"no error", answer(200, "application/json", `{"id":"1","error":null}`), bare(404), "1 direct", "2 direct"},
		{"no ids", answer(200, "application/json", `{"ids":[]}`), answer(200, "application/json", `{"ids":[]}`), "1 direct", "1 unconfirmed"},
		{"nothing there", bare(405), bare(404), "2 405", "2 405"},
		{"only the missing path says less", bare(404), bare(403), "2 403", "2 403"},
		{"a busy agent", bare(503), bare(404), "1 503", "2 503"},
		{"a redirect", bare(307), bare(307), "2 307", "1 307"},
		{"an error", bare(500), bare(500), "1 500", "1 500"},
		{"a timeout", bare(0), bare(0), "1 0", "1 0"},
		{"too large", bare(413), bare(413), "1 413", "1 413"},
		{"full", bare(429), bare(429), "1 429", "1 429"},
	} {
		for first, want := range map[posting.Path]string{posting.Endpoint: tt.fromEndpoint, posting.Messages: tt.fromMessages} {
			if got := outcome(first, tt.endpoint, tt.messages); got != want {
				t.Errorf("%s, beginning at %q: got %q, want %q", tt.name, first, got, want)
			}
		}
	}
}

func TestARelaysOwnRefusalIsNotPostedAgain(t *testing.T) {
	for _, refused := range []posting.Answer{
		refusal(400, mailbox.ErrNotEnvelope.Error()+": expected a JSON object", ""),
		refusal(400, mailbox.ErrNoOwner.Error(), ""),
		refusal(400, "no", policy.CodeTag),
		refusal(400, "no", policy.CodeTTL),
		refusal(403, mailbox.ErrNotKept.Error(), ""),
		refusal(403, mailbox.ErrRefused.Error(), mailbox.PolicyRejected),
		refusal(404, "no", mailbox.PersonaNotActive),
		refusal(400, "Error: Not a DIDComm encrypted message", ""),
	} {
		for _, first := range []posting.Path{posting.Endpoint, posting.Messages} {
			if got, want := outcome(first, refused, refused), fmt.Sprint("1 ", refused.Status); got != want {
				t.Errorf("%s, beginning at %q: got %q, want %q", refused.Body, first, got, want)
			}
		}
	}
}
