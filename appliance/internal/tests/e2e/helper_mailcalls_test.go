package e2e

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"testing"
)

// caller sends a request and returns the body of the answer, which must be a 200.
type caller interface {
	call(method, path, contentType string, body []byte) ([]byte, error)
}

// mailCalls are the calls of senders and owners, for benchmarks.
type mailCalls struct{ caller }

// deposit posts an envelope.
func (c mailCalls) deposit(packed []byte) error {
	_, err := c.call("POST", "/api/v1/messages", packedType, packed)
	return err
}

// challenge asks for a fresh challenge.
func (c mailCalls) challenge() (string, error) {
	answer, err := c.call("GET", "/api/v1/challenge", "", nil)
	if err != nil {
		return "", err
	}
	return textOf(answer, "challenge")
}

// fetch gets a challenge, fetches all messages of w, and returns the answer.
func (c mailCalls) fetch(w wallet) ([]byte, error) {
	challenge, err := c.challenge()
	if err != nil {
		return nil, err
	}
	return c.call("POST", "/api/v1/messages/fetch", "application/json", w.proof(challenge))
}

// remove gets a challenge and removes the messages ids of w.
func (c mailCalls) remove(w wallet, ids ...string) error {
	challenge, err := c.challenge()
	if err != nil {
		return err
	}
	removed, err := c.call("POST", "/api/v1/messages/remove", "application/json", w.proof(challenge, ids...))
	if err == nil && string(removed) != fmt.Sprintf(`{"removed":%d}`, len(ids)) {
		err = fmt.Errorf("removing %d: %s", len(ids), removed)
	}
	return err
}

// pickUp fetches and removes the only message of w.
func (c mailCalls) pickUp(w wallet) error {
	mail, err := c.fetch(w)
	if err != nil {
		return err
	}
	id, err := textOf(mail, "id")
	if err != nil {
		return err
	}
	return c.remove(w, id)
}

// drain fetches and removes all messages of w, and returns their number.
func (c mailCalls) drain(w wallet) (int, error) {
	mail, err := c.fetch(w)
	if err != nil {
		return 0, err
	}
	var ids []string
	for item := range bytes.SplitSeq(mail, []byte(`{"id":"`)) {
		if id, _, ok := bytes.Cut(item, []byte(`","message":`)); ok {
			ids = append(ids, string(id))
		}
	}
	return len(ids), c.remove(w, ids...)
}

// textOf returns the first member called name in an answer. Its value must be a
// string without escapes.
func textOf(answer []byte, name string) (string, error) {
	_, rest, _ := bytes.Cut(answer, []byte(`"`+name+`":"`))
	text, _, ok := bytes.Cut(rest, []byte(`"`))
	if !ok {
		return "", fmt.Errorf("no %s in %s", name, answer)
	}
	return string(text), nil
}

// notify makes a call to notify with a proof for this relay.
func (r *relay) notify(t testing.TB, w wallet, members extra) answer {
	t.Helper()
	challenge, audience := r.boundChallenge(t, w)
	audience = cmp.Or(audience, "did:web:localhost") // of every relay without a name
	all := extra{"audience": audience, "signature": w.sign("holdmail pickup\n" + audience + "\n" + challenge)}
	maps.Copy(all, members)
	return r.post(t, "/api/v1/notify", "application/json", string(w.proofWith(challenge, all)))
}

// wantEnvelopes fails the test unless the wallet fetches exactly these envelopes, in any order.
func wantEnvelopes(t testing.TB, r *relay, w wallet, want []string) {
	t.Helper()
	mail, err := r.fetch(w)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range mail {
		got = append(got, m.Message)
	}
	slices.Sort(got)
	want = slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		t.Errorf("the wallet fetches %d envelopes, %d of them distinct; want %d", len(got), len(slices.Compact(got)), len(want))
	}
}

// boundChallenge asks for a challenge that works for one DID only.
func (r *relay) boundChallenge(t testing.TB, w wallet) (challenge, audience string) {
	t.Helper()
	var got struct{ Challenge, Audience string }
	if err := r.ask(http.MethodGet, "/api/v1/challenge?did="+url.QueryEscape(w.DID), "", nil, &got); err != nil {
		t.Fatal(err)
	}
	return got.Challenge, got.Audience
}

func challenge(t testing.TB, r *relay) string {
	t.Helper()
	c, err := r.challenge()
	if err != nil {
		t.Fatalf("asking for a challenge: %v\n%s", err, r.log)
	}
	return c
}
