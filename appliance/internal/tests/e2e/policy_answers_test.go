//go:build slow

package e2e

import (
	"crypto/ed25519"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdmail/holdmail/appliance/internal/tests/verdicttest"
)

func TestPoliciesAndOpenPayloadFollowTheTableOfAnswers(t *testing.T) {
	t.Parallel()
	answers := verdicttest.Answers()
	far := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		row, _ := strconv.Atoi(strings.Split(r.URL.Path, "/")[1])
		if answers[row].Status == http.StatusAccepted && strings.HasSuffix(r.URL.Path, "/api/v1/messages") {
			http.NotFound(w, r) // a 202 can confirm only at the endpoint itself
			return
		}
		answers[row].ServeHTTP(w, r)
	}))
	defer far.Close()
	proxy, names := startSOCKS(t, far.Listener.Addr().String())
	go func() {
		for {
			select {
			case <-names:
			case <-t.Context().Done():
				return
			}
		}
	}()
	r := newRelay(t, "ARCHON_DIDCOMM_TOR_PROXY="+proxy, "HOLDMAIL_RATE_LIMIT=off", withOpenPayload)
	r.Env = append(r.Env, "HOLDMAIL_PUBLIC_URL="+r.URL)
	r.start(t)

	check := func(t *testing.T, row int, a verdicttest.Answer) {
		target := fmt.Sprintf("http://%s/%d", unservedOnionName, row)
		for _, kind := range []string{"Store", "Forward"} {
			ann := newWallet(t)
			r.setRules(t, ann, ofDID(ann), 1, routeTo(kind, target))
			wantDeposit(t, r, envelope(700, "hello", ann), http.StatusOK)
			r.wantFirstTry(t, kind, a.Want.Ends(), func() extra { return r.boundProof(t, ann) })
		}
		for i, kind := range []string{"Store", "Forward", "Forward"} {
			eve, to := withCacheAt(t, r), extra{}
			if i == 2 { // the next relay is first asked whose alias this is
				to["to"] = fmt.Sprint("eve", row)
				eve.change(t, r, "add_alias", extra{"alias": to["to"]})
			}
			eve.setRules(t, r, routeTo(kind, target))
			r.mustRelay(t, "accepted", eve.envelope(100, to))
			r.wantFirstTry(t, fmt.Sprint("OpenPayload ", kind, to), a.Want.Ends(), func() extra { return eve.relayProof(t, r) })
		}
	}
	// OpenPayload answers only after it has waited for the target, so the rows run at the same time.
	var rows errgroup.Group
	rows.SetLimit(12)
	for row, a := range answers {
		rows.Go(func() error {
			t.Run(a.Name, func(t *testing.T) { check(t, row, a) })
			return nil
		})
	}
	rows.Wait()
}

// wantFirstTry waits until the only envelope of an owner has failed at its target, and checks whether that has ended it. A
// forward that has ended must be a dead letter.
func (r *relay) wantFirstTry(t *testing.T, kind string, ends bool, proof func() extra) {
	t.Helper()
	waiting, failed, dead := 1, 0, 0
	if ends {
		waiting, failed = 0, 1
		dead = strings.Count(kind, "Forward")
	}
	eventually(t, time.Minute, func() (bool, string) {
		got := decoded[routeReport](t, r.postJSON(t, "/delivery-policies/report", proof()))
		ok := len(got.Targets) == 1 && got.Targets[0].Reason != "" && got.Targets[0].Waiting == waiting && got.Targets[0].Failed == failed
		return ok && len(got.DeadLetters) == dead, fmt.Sprintf("%s: the report is %+v, want %d waiting, %d failed and %d dead letters", kind, got, waiting, failed, dead)
	})
}

// relayProof returns the members of a fresh proof with the key of o.
func (o payloadOwner) relayProof(t *testing.T, r *relay) extra {
	t.Helper()
	challenge, audience := r.boundChallenge(t, wallet{DID: o.DID})
	signature := ed25519.Sign(o.key, []byte("holdmail pickup\n"+audience+"\n"+challenge))
	return extra{"did": o.DID, "challenge": challenge, "audience": audience, "signature": hex.EncodeToString(signature)}
}
