package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestAPolicyRefusesMailByItsTag(t *testing.T) {
	t.Parallel()
	r, ann, bob := startRelay(t, publicURL), newWallet(t), newWallet(t)
	r.setRules(t, ann, ofDID(ann), 1, rule("Ads", reject(451)))
	hers, both := envelope(900, "hers", ann), envelope(900, "both", ann, bob)

	a := r.depositWith(t, "", hers, extra{"tag": "Ads"})
	wantCode(t, a, http.StatusForbidden, "policy_rejected")
	if !strings.Contains(string(a.Body), `"reason_code":451`) {
		t.Errorf("the refusal has no reason: %s", a.Body)
	}
	a = r.send(t, request{http.MethodPost, "/didcomm", map[string]string{"Content-Type": packedType, "Holdmail-Tag": "%41ds"}, string(hers)})
	wantCode(t, a, http.StatusForbidden, "policy_rejected")
	wantMail(t, r, ann)

	var got struct{ IDs []string }
	a = r.depositWith(t, "", both, extra{"tag": "Ads"})
	if err := json.Unmarshal(a.Body, &got); err != nil || a.Status != http.StatusOK || len(got.IDs) != 1 {
		t.Errorf("an envelope that one of two recipients refuses: %d %s, want one id", a.Status, a.Body)
	}
	wantMail(t, r, ann)
	wantMail(t, r, bob, string(both))
	wantType(t, r.depositWith(t, "", hers, extra{"tag": "ads"}), http.StatusOK) // letter case counts
	wantMail(t, r, ann, string(hers))
}

func TestArchivedMailOutlivesItsRemoval(t *testing.T) {
	t.Parallel()
	r, ann := startRelay(t, publicURL), newWallet(t)
	r.setRules(t, ann, ofDID(ann), 1, rule("", storeAndArchive()))
	packed := envelope(900, "keep", ann)
	id := mustDeposit(t, r, packed)
	if n := r.mustPickUp(t, ann, "remove", "", extra{"ids": []string{id}}).Removed; n != 1 {
		t.Fatalf("removed %d messages from the mailbox, want 1", n)
	}
	wantMail(t, r, ann)
	r.kill(t)
	r.start(t)
	archived := r.mustPickUp(t, ann, "fetch", "", extra{"archive": true, "limit": 10}).Messages
	if len(archived) != 1 || archived[0].Message != string(packed) || archived[0].ID == id {
		t.Fatalf("the archive has %+v, want the envelope with an id of its own", archived)
	}
	theirs := extra{"archive": true, "ids": []string{archived[0].ID}}
	if n := r.mustPickUp(t, newWallet(t), "remove", "", theirs).Removed; n != 0 {
		t.Errorf("another DID removed %d messages", n)
	}
	if n := r.mustPickUp(t, ann, "remove", "", theirs).Removed; n != 1 {
		t.Errorf("removed %d messages from the archive, want 1", n)
	}
	if left := r.mustPickUp(t, ann, "fetch", "", extra{"archive": true, "wait": 60}).Messages; len(left) != 0 {
		t.Errorf("the archive still has %+v", left)
	}
}

// Another relay keeps copies in the archives here.
func TestTheArchiveTakesDeposits(t *testing.T) {
	t.Parallel()
	r, ann := startRelay(t, publicURL), newWallet(t)
	packed := envelope(900, "copy", ann)
	mustDeposit(t, r, packed)
	wantType(t, r.post(t, "/didcomm/archive/api/v1/messages", packedType, string(packed)), http.StatusOK)
	wantType(t, r.post(t, "/archive", packedType, string(packed)), http.StatusAccepted) // a repeat
	wantMail(t, r, ann, string(packed))
	if archived := r.mustPickUp(t, ann, "fetch", "", extra{"archive": true}).Messages; len(archived) != 1 || archived[0].Message != string(packed) {
		t.Errorf("the archive has %+v, want the envelope once", archived)
	}
}

func TestAPersonaHasAPolicyOfItsOwn(t *testing.T) {
	t.Parallel()
	r, ann, bob := startRelay(t, publicURL), newWallet(t), newWallet(t)
	work := ofPersona("work")
	wantCode(t, r.post(t, "/didcomm/as/work", packedType, string(envelope(900, "early", ann))), http.StatusNotFound, "persona_not_active")
	r.setRules(t, ann, work, 1, rule("Ads", reject(1)))
	wantJSON(t, r.changePolicy(t, http.MethodPut, bob, work, extra{"revision": 1, "constraints": extra{"max_http_envelope_bytes": 800}}), `{"revision":1}`)

	hers := envelope(900, "hers", ann)
	wantCode(t, r.depositWith(t, "/didcomm/as/work", hers, extra{"tag": "Ads"}), http.StatusForbidden, "policy_rejected")
	wantType(t, r.depositWith(t, "/as/WORK", hers, nil), http.StatusOK)
	wantMail(t, r, ann, string(hers))
	wantCode(t, r.post(t, "/as/work", packedType, string(envelope(801, "his", bob))), http.StatusRequestEntityTooLarge, "envelope_too_large")
	wantType(t, r.post(t, "/as/work", packedType, string(envelope(800, "his", bob))), http.StatusAccepted)
	wantType(t, r.post(t, "/", packedType, string(envelope(801, "his", bob))), http.StatusAccepted)

	wantRefusal(t, r.send(t, request{Method: http.MethodGet, Path: work.path}), http.StatusBadRequest) // whose?
	a := r.readPolicy(t, bob, work.path)
	wantJSON(t, a, `{"revision":1,"constraints":{"max_http_envelope_bytes":800}}`)

	wantJSON(t, r.changePolicy(t, http.MethodDelete, ann, work, extra{"revision": 2}), `{"revision":2}`)
	wantType(t, r.depositWith(t, "/as/work", envelope(900, "later", ann), extra{"tag": "Ads"}), http.StatusOK)
	for _, path := range []string{"/as/..", "/as/%2e%2e", "/as/a%2Fb", "/as/"} {
		if a := r.post(t, path, packedType, string(hers)); a.Status != http.StatusNotFound && a.Status != http.StatusBadRequest {
			t.Errorf("POST %s: %d %s, want a refusal", path, a.Status, a.Body)
		}
	}
}

func TestMailExpiresWhenItsSenderOrItsRecipientSays(t *testing.T) {
	t.Parallel()
	r, ann, bob := startRelay(t, publicURL), newWallet(t), newWallet(t)
	wantJSON(t, r.changePolicy(t, http.MethodPut, bob, ofDID(bob), extra{"revision": 1, "constraints": extra{"requested_cache_seconds": 4}}), `{"revision":1}`)
	brief, long := envelope(900, "brief", ann, bob), envelope(900, "long", ann, bob)
	wantType(t, r.depositWith(t, "", brief, extra{"ttl": "4s"}), http.StatusOK)
	wantType(t, r.depositWith(t, "", long, extra{"ttl": "1000d"}), http.StatusOK)
	wantType(t, r.depositWith(t, "", long, extra{"ttl": "1000d"}), http.StatusOK) // a repeat
	hour := envelope(900, "hour", newWallet(t), ann)
	for range 3 {
		wantType(t, r.depositWith(t, "", hour, extra{"ttl": 3600}), http.StatusOK)
	}
	if all, err := r.fetch(ann); err != nil || len(all) != 3 {
		t.Errorf("%d messages, %v; want 3, because repeats are not stored", len(all), err)
	}
	eventually(t, time.Minute, func() (bool, string) {
		hers, err := r.fetch(ann)
		his, err2 := r.fetch(bob)
		return err == nil && err2 == nil && len(hers) == 2 && len(his) == 0, fmt.Sprintf("ann has %d messages, bob %d; want 2 and 0", len(hers), len(his))
	})
	wantMail(t, r, ann, string(long), string(hour))
	wantType(t, r.depositWith(t, "", brief, nil), http.StatusOK) // not a repeat, because the first has expired
	wantMail(t, r, ann, string(long), string(hour), string(brief))
}

func TestOnlyItsOwnerChangesAPolicy(t *testing.T) {
	t.Parallel()
	r, ann, eve := startRelay(t, publicURL), newWallet(t), newWallet(t)
	s := ofDID(ann)
	put := func(members extra) answer {
		t.Helper()
		body, err := json.Marshal(members)
		if err != nil {
			t.Fatal(err)
		}
		return r.send(t, request{http.MethodPut, s.path, nil, string(body)})
	}
	wantRefusal(t, r.changePolicy(t, http.MethodPut, eve, s, extra{"revision": 1}), http.StatusForbidden)
	plain := challenge(t, r)
	wantRefusal(t, put(extra{"did": ann.DID, "challenge": plain, "signature": ann.sign(plain), "revision": 1}), http.StatusBadRequest)
	stolen := r.boundProof(t, ann)
	stolen["did"], stolen["revision"] = eve.DID, 1
	wantRefusal(t, put(stolen), http.StatusUnauthorized)

	proof := r.boundProof(t, ann)
	proof["revision"] = 1
	wantJSON(t, put(proof), `{"revision":1}`)
	proof["revision"] = 2
	wantRefusal(t, put(proof), http.StatusUnauthorized) // the challenge is spent
	wantRefusal(t, r.send(t, request{Method: http.MethodDelete, Path: s.path}), http.StatusBadRequest)
	wantJSON(t, r.readPolicy(t, ann, s.path), `{"revision":1}`)

	nameless := startRelay(t)
	if said := wantRefusal(t, nameless.changePolicy(t, http.MethodPut, ann, s, extra{"revision": 1}), http.StatusBadRequest); !strings.Contains(said, "HOLDMAIL_PUBLIC_URL") {
		t.Errorf("a relay without a name does not say what to do: %q", said)
	}
}

func TestTheRevisionOfAPolicyGoesOnCounting(t *testing.T) {
	t.Parallel()
	r, ann := startRelay(t, publicURL), newWallet(t)
	s := ofDID(ann)
	conflict := func(revision int) {
		t.Helper()
		policy := extra{"scope": s.json, "revision": revision, "operator_did": ann.DID, "ruleset": []extra{rule("", reject(0))}}
		a := r.changePolicy(t, http.MethodPut, ann, s, extra{"policy": policy})
		wantCode(t, a, http.StatusConflict, "policy_revision_conflict")
		if !strings.Contains(string(a.Body), `"revision":2`) {
			t.Errorf("the conflict does not have the last revision: %s", a.Body)
		}
	}
	r.setRules(t, ann, s, 1, rule("", reject(0)))
	wantJSON(t, r.changePolicy(t, http.MethodDelete, ann, s, extra{"revision": 2}), `{"revision":2}`)
	wantCode(t, r.readPolicy(t, ann, s.path), http.StatusNotFound, "policy_not_found")
	conflict(1)
	r.kill(t)
	r.start(t)
	conflict(2)
	conflict(4)
	r.setRules(t, ann, s, 3, rule("", reject(0)))
	wantCode(t, r.post(t, "/", packedType, string(envelope(900, "mail", ann))), http.StatusForbidden, "policy_rejected")
}

func TestOnAClosedRelayAPolicyIsPrivate(t *testing.T) {
	t.Parallel()
	ann, eve := newWallet(t), newWallet(t)
	r := startRelay(t, publicURL, "HOLDMAIL_MAILBOXES="+ann.DID)
	r.setRules(t, ann, ofDID(ann), 1, rule("", reject(7)))
	wantRefusal(t, r.changePolicy(t, http.MethodPut, eve, ofDID(eve), extra{"revision": 1}), http.StatusForbidden)
	wantType(t, r.readPolicy(t, ann, ofDID(ann).path), http.StatusOK)
	wantCode(t, r.readPolicy(t, ann, ofPersona("work").path), http.StatusNotFound, "policy_not_found")
	// The answers do not show which DIDs are on the list.
	for _, w := range []wallet{ann, eve} {
		wantRefusal(t, r.send(t, request{Method: http.MethodGet, Path: ofDID(w).path}), http.StatusBadRequest)
		wantRefusal(t, r.readPolicy(t, newWallet(t), ofDID(w).path), http.StatusUnauthorized)
	}
	wantRefusal(t, r.readPolicy(t, eve, ofPersona("work").path), http.StatusForbidden)
}

func TestWebPagesMayChangePolicies(t *testing.T) {
	t.Parallel()
	r := startRelay(t, publicURL)
	for _, method := range []string{http.MethodPut, http.MethodDelete} {
		a := r.send(t, request{Method: http.MethodOptions, Path: ofDID(newWallet(t)).path, Header: map[string]string{
			"Origin": webWallet, "Access-Control-Request-Method": method, "Access-Control-Request-Headers": "content-type",
		}})
		if got := a.Header.Get("Access-Control-Allow-Methods"); a.Status/100 != 2 || got != method {
			t.Errorf("preflight for %s: %d, Access-Control-Allow-Methods %q", method, a.Status, got)
		}
	}
}

// The network that the format of policies comes from has removed these calls.
func TestRetiredPolicyCallsDoNotExist(t *testing.T) {
	t.Parallel()
	r, ann := startRelay(t, publicURL), newWallet(t)
	for _, path := range []string{
		"/delivery-policies", "/delivery-policies/" + ann.DID, "/delivery-policies/recipients/" + ann.DID, "/delivery-policies/tags/Legal",
		"/delivery-policies/dids/" + ann.DID + "/tags/Legal", "/dids/" + ann.DID + "/delivery-policy-link",
	} {
		for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete} {
			wantRefusal(t, r.send(t, request{Method: method, Path: path}), http.StatusNotFound)
		}
	}
}
