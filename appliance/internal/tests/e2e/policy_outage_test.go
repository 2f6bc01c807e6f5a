//go:build slow

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func (r *relay) restartWith(t *testing.T, env ...string) {
	t.Helper()
	r.stop(t)
	r.Env = append(r.Env, env...)
	r.start(t)
}

// awaitTarget waits until the report of an owner has these figures for a target.
func (r *relay) awaitTarget(t *testing.T, w wallet, name string, waiting, failed int) {
	t.Helper()
	eventually(t, 2*time.Minute, func() (bool, string) {
		time.Sleep(100 * time.Millisecond) // within the budget for reads
		all := r.reportFor(t, w).Targets
		for _, got := range all {
			if got.Name == name && got.Waiting == waiting && got.Failed == failed {
				return true, ""
			}
		}
		return false, fmt.Sprintf("the owner sees %+v, want %d waiting and %d failed for %s", all, waiting, failed, name)
	})
}

func TestForwardedMailThatFindsTheOldMailboxFullStillArrives(t *testing.T) {
	withNeighbours(t, func(t *testing.T, n neighbours) {
		var open atomic.Bool
		next := startRecordingServer(t, n.ca, func(w http.ResponseWriter, _ *http.Request) {
			if !open.Load() {
				http.Error(w, `{"error":"no","code":"policy_rejected"}`, http.StatusForbidden)
				return
			}
			io.WriteString(w, `{"ids":["1"]}`)
		})
		ann := newWallet(t)
		n.old.setRules(t, ann, ofDID(ann), 1, routeTo("Forward", next.Endpoint))
		for i := range 3 {
			wantDeposit(t, n.old, envelope(700, fmt.Sprint(i), ann), http.StatusOK)
		}
		n.old.awaitMessages(t, ann, 3)
		wantDeposit(t, n.old, envelope(700, "stranded", ann), http.StatusOK)
		n.old.awaitTarget(t, ann, "the mailbox here", 1, 0)
		n.old.awaitTarget(t, ann, next.Endpoint, 1, 3)
		open.Store(true)
		n.old.restartWith(t) // which forgets the delay
		n.old.awaitTarget(t, ann, next.Endpoint, 0, 3)
		n.old.awaitMessages(t, ann, 3)
	})
}

func TestCopiesThatWaitLeaveRoomForMailAndForListedOwners(t *testing.T) {
	withNeighbours(t, func(t *testing.T, n neighbours) {
		friend := startRecordingServer(t, n.ca, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
		stranger, listed := newWallet(t), newWallet(t)
		list := filepath.Join(t.TempDir(), "owners")
		if err := os.WriteFile(list, []byte("*\n"+listed.DID+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		n.old.restartWith(t, "HOLDMAIL_MAX_RECIPIENT_MESSAGES=16", "HOLDMAIL_MAX_MESSAGES=16", "HOLDMAIL_MAX_RECIPIENTS=1", "HOLDMAIL_MAILBOXES="+list)
		for _, w := range []wallet{stranger, listed} {
			n.old.setRules(t, w, ofDID(w), 1, routeTo("Store", friend.Endpoint))
			for i := range 7 {
				wantDeposit(t, n.old, envelope(700, fmt.Sprint(i), w), http.StatusOK)
				if _, err := n.old.remove(w, n.old.awaitMessages(t, w, 1)[0].ID); err != nil {
					t.Fatal(err)
				}
			}
			n.old.awaitTarget(t, w, friend.Endpoint, 2, 5)
		}
	})
}

func TestParcelsThatAnotherCacheHasLeaveRoomForNewOnes(t *testing.T) {
	withNeighbours(t, func(t *testing.T, n neighbours) {
		friend := startRecordingServer(t, n.ca, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
		eve, caches := newPayloadOwner(), payloadService("Cache", n.next)
		caches["serviceEndpoint"] = []string{n.next.publicURL(), friend.Endpoint}
		for _, r := range []*relay{n.old, n.next} {
			wantType(t, eve.register(t, r, caches), http.StatusAccepted)
		}
		for i := range 4 { // more than the space of one recipient
			n.old.mustRelay(t, "accepted", eve.envelope(500<<10, nil))
			eve.cache(n.next).awaitCount(t, 1)
			eve.cache(n.next).acknowledgeAll(t)
			eventually(t, 2*time.Minute, func() (bool, string) {
				got := n.old.routes(t).Targets
				return len(got) == 1 && got[0].Waiting == 1 && got[0].Failed == i, fmt.Sprintf("the status has %+v, want 1 waiting and %d failed", got, i)
			})
		}
	})
}

func TestTheOwnerSeesWhenASenderLeavesOutSteps(t *testing.T) {
	withNeighbours(t, func(t *testing.T, n neighbours) {
		ann, bob, eve, fay := newWallet(t), newWallet(t), withCacheAt(t, n.old), newPayloadOwner()
		n.old.setRules(t, ann, ofDID(ann), 1, routeTo("Store", n.next.publicURL()))
		n.old.setRules(t, bob, ofDID(bob), 1, rule("", storeAndArchive()))
		eve.setRules(t, n.old, routeTo("Forward", n.next.publicURL()))
		wantType(t, fay.register(t, n.old, payloadService("Cache", n.old), payloadService("Archive", n.next)), http.StatusAccepted)
		for _, name := range []string{"Holdmail-Copy", "Holdmail-Forwarded"} {
			group, toEve, toFay := string(envelope(900, name, ann, bob)), eve.envelope(1, nil), fay.envelope(1, nil)
			h := header(name, "1")
			h["Content-Type"] = "application/json"
			for range 2 { // a repeat is no further message
				wantType(t, n.old.send(t, request{http.MethodPost, "/api/v1/messages", h, jsonText(extra{"message": group})}), http.StatusOK)
				wantType(t, n.old.send(t, request{http.MethodPost, "/relay", h, toEve}), http.StatusAccepted)
				wantType(t, n.old.send(t, request{http.MethodPost, "/relay", h, toFay}), http.StatusAccepted)
			}
		}
		n.old.restartWith(t)
		for _, tt := range []struct {
			proof extra
			want  int
		}{{n.old.boundProof(t, ann), 1}, {n.old.boundProof(t, bob), 0}, {eve.relayProof(t, n.old), 2}, {fay.relayProof(t, n.old), 1}} {
			a := n.old.postJSON(t, "/delivery-policies/report", tt.proof)
			if got := decoded[struct{ StepsLeftOut int }](t, a).StepsLeftOut; got != tt.want {
				t.Errorf("the report for %s is %s, want steps left out for %d messages", tt.proof["did"], a.Body, tt.want)
			}
		}
		u := eve.asPolicyUser(t, n.old)
		show := u.holdmail(binary, "policy", "show", "--relay", n.old.publicURL())
		show.Env = append(show.Env, "SSL_CERT_FILE="+n.ca.File)
		if out, err := show.CombinedOutput(); err != nil || !strings.Contains(string(out), "as a copy or as forwarded:\n  2, the last ") {
			t.Errorf("policy show prints\n%s\n%v", out, err)
		}
	})
}
