package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
)

// pickup is the answer to a fetch or remove. Members that the answer lacks are
// zero.
type pickup struct {
	Messages  []message
	Removed   int
	More      *bool
	Challenge string
}

// pickUp makes the call "fetch" or "remove" for w.
func (r *relay) pickUp(w wallet, call, challenge string, members extra) (p pickup, err error) {
	return p, r.ask(http.MethodPost, "/api/v1/messages/"+call, "application/json", w.proofWith(challenge, members), &p)
}

// mustPickUp is pickUp with the challenge with, or with a fresh one if that is
// empty.
func (r *relay) mustPickUp(t testing.TB, w wallet, call, with string, members extra) pickup {
	t.Helper()
	if with == "" {
		with = challenge(t, r)
	}
	p, err := r.pickUp(w, call, with, members)
	if err != nil {
		t.Fatalf("%s with %v: %v\n%s", call, members, err, r.log)
	}
	return p
}

// wantStatus fails the test unless err is a refusal with this status.
func wantStatus(t testing.TB, err error, status int) {
	t.Helper()
	var no *refusal
	if !errors.As(err, &no) || no.Status != status {
		t.Errorf("answered with %v, want %d", err, status)
	}
}

// TestFetchInPagesReturnsEachMessageOnce reads a mailbox page by page. Meanwhile
// mail arrives, messages that were read are removed, and the relay stops, starts
// and is killed.
func TestFetchInPagesReturnsEachMessageOnce(t *testing.T) {
	t.Parallel()
	r, w, other := startRelay(t), newWallet(t), newWallet(t)
	var want, got []string
	arrive := func() {
		want = append(want, mustDeposit(t, r, envelope(300+len(want)*97, fmt.Sprint(len(want)), w)))
		mustDeposit(t, r, envelope(300, "between", other))
	}
	for range 20 {
		arrive()
	}
	page := extra{"limit": 3}
	for more := true; more; {
		p := r.mustPickUp(t, w, "fetch", "", page)
		if p.More == nil || len(p.Messages) > 3 || *p.More && len(p.Messages) < 3 {
			t.Fatalf("a page of %d messages, more is %v", len(p.Messages), p.More)
		}
		more = *p.More
		for _, m := range p.Messages {
			got = append(got, m.ID)
		}
		page["after"] = got[len(got)-1]
		switch len(got) {
		case 3:
			arrive()
			r.mustPickUp(t, w, "remove", "", map[string]any{"ids": got[1:3]}) // the id still marks the place
		case 9:
			r.stop(t)
			r.start(t)
		case 12:
			arrive()
			r.kill(t)
			r.start(t)
		case 18:
			r.mustPickUp(t, w, "remove", "", map[string]any{"ids": got})
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%d messages in %d pages' order %q; want %d: %q", len(got), len(got)/3, got, len(want), want)
	}
}

func TestFetchAfterAnUnknownIDIsRefused(t *testing.T) {
	t.Parallel()
	r, w, other := startRelay(t), newWallet(t), newWallet(t)
	mine, theirs := mustDeposit(t, r, envelope(300, "mine", w)), mustDeposit(t, r, envelope(300, "theirs", other))
	for _, after := range []any{theirs, "no id", "", 1, nil} {
		c := challenge(t, r)
		_, err := r.pickUp(w, "fetch", c, extra{"after": after})
		wantStatus(t, err, http.StatusBadRequest)
		_, err = r.pickUp(w, "fetch", c, nil) // the challenge was spent
		wantStatus(t, err, http.StatusUnauthorized)
	}
	p := r.mustPickUp(t, w, "fetch", "", extra{"after": mine})
	if len(p.Messages) != 0 || p.More == nil || *p.More {
		t.Errorf("after the newest: %+v", p)
	}
}

// TestAnswersMayCarryTheNextChallenge polls with one request each time, and picks
// up a message with two, since every answer holds the challenge for the next call.
func TestAnswersMayCarryTheNextChallenge(t *testing.T) {
	t.Parallel()
	r, w := startRelay(t), newWallet(t)
	next := challenge(t, r)
	for range 5 {
		p := r.mustPickUp(t, w, "fetch", next, extra{"next": true})
		mustRefuseChallenge(t, r, w, next)
		next = p.Challenge
	}
	id := mustDeposit(t, r, envelope(300, "mail", w))
	p := r.mustPickUp(t, w, "fetch", next, extra{"next": true})
	if len(p.Messages) != 1 || p.Messages[0].ID != id {
		t.Fatalf("fetched %+v, want %s", p.Messages, id)
	}
	p = r.mustPickUp(t, w, "remove", p.Challenge, extra{"next": true, "ids": []string{id}})
	if p.Removed != 1 {
		t.Errorf("removed %d, want 1", p.Removed)
	}
	p = r.mustPickUp(t, w, "fetch", p.Challenge, nil)
	if len(p.Messages) != 0 || p.Challenge != "" {
		t.Errorf("a fetch that asked for no challenge: %+v", p)
	}
}

// A source that holds its share of the challenges gets no further one, but its call
// succeeds.
func TestNextChallengeCountsTowardsTheShareOfItsSource(t *testing.T) {
	t.Parallel()
	r, w := startRelayWithBudgets(t, "ARCHON_DIDCOMM_MAX_CHALLENGES=10"), newWallet(t)
	const source = "203.0.113.1" // may hold one
	fetch := func(challenge string, members extra) (p pickup) {
		t.Helper()
		a := r.mustCallFrom(t, source, http.MethodPost, "/api/v1/messages/fetch", w.proofWith(challenge, members))
		if err := json.Unmarshal(a.Body, &p); a.Status != http.StatusOK || err != nil {
			t.Fatalf("fetch: %d %s, %v", a.Status, a.Body, err)
		}
		return p
	}
	others := []string{challenge(t, r), challenge(t, r)} // without a source
	held := fetch(others[0], extra{"next": true}).Challenge
	if held == "" {
		t.Fatal("no challenge for a source that holds none")
	}
	if p := fetch(others[1], extra{"next": true}); p.Challenge != "" || p.Messages == nil {
		t.Errorf("a source that has its share got %+v", p)
	}
	if p := fetch(held, extra{"next": true}); p.Challenge == "" {
		t.Error("no challenge in exchange for the one held")
	}
}

// The challenge is also spent by a wrong DID, and stays bound over a restart.
func TestBoundChallengeWorksForOneDIDOnce(t *testing.T) {
	t.Parallel()
	r, ann, eve := startRelay(t), newWallet(t), newWallet(t)
	c, audience := r.boundChallenge(t, ann)
	if audience != "" {
		t.Errorf("a relay without a public URL says that it is %q", audience)
	}
	mustRefuseChallenge(t, r, eve, c)
	mustRefuseChallenge(t, r, ann, c) // eve has spent it

	kept, spent := func() string { c, _ := r.boundChallenge(t, ann); return c }(), func() string { c, _ := r.boundChallenge(t, ann); return c }()
	r.stop(t)
	r.start(t)
	mustRefuseChallenge(t, r, eve, spent)
	mustRefuseChallenge(t, r, ann, spent)
	p := r.mustPickUp(t, ann, "fetch", kept, extra{"next": true})
	mustRefuseChallenge(t, r, eve, p.Challenge) // the next challenge is bound too
	mustRefuseChallenge(t, r, ann, kept)

	for _, query := range []string{"?did=", "?did=ann", "?did=did:key:z1%23z1"} {
		a, err := r.call(http.MethodGet, "/api/v1/challenge"+query, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		wantRefusal(t, a, http.StatusBadRequest)
	}
}

// An owner that signs the relay's name together with the challenge is safe from a
// relay that passes on the challenge of another.
func TestProofWithAudienceWorksAtOneRelay(t *testing.T) {
	t.Parallel()
	const here, there = "https://relay.example/didcomm", "https://evil.example/didcomm"
	r, w := startRelay(t, "HOLDMAIL_PUBLIC_URL=https://relay.example"), newWallet(t)
	proof := func(signed, said string) error {
		c, audience := r.boundChallenge(t, w)
		if audience != here {
			t.Fatalf("the relay says that it is %q, want %q", audience, here)
		}
		members := extra{"signature": w.sign("holdmail pickup\n" + signed + "\n" + c)}
		if said != "" {
			members["audience"] = said
		}
		_, err := r.pickUp(w, "fetch", c, members)
		return err
	}
	if err := proof(here, here); err != nil {
		t.Errorf("a proof for this relay: %v", err)
	}
	wantStatus(t, proof(there, there), http.StatusUnauthorized)
	wantStatus(t, proof(there, here), http.StatusUnauthorized)
	wantStatus(t, proof(there, ""), http.StatusUnauthorized)
	wantStatus(t, proof(here, ""), http.StatusUnauthorized)
	wantStatus(t, proof(here, there), http.StatusUnauthorized)
}
