package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// neighbours are two relays with OpenPayload that can reach each other, and servers with the same authority.
type neighbours struct {
	old, next *relay
	ca        *certificateAuthority
}

// withNeighbours runs a test on each engine that keeps its data. A mailbox holds three messages.
func withNeighbours(t *testing.T, story func(t *testing.T, n neighbours)) {
	t.Parallel()
	for _, engine := range slices.DeleteFunc(testedEngines(), func(e string) bool { return e == "memory" }) {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			ca := newCertificateAuthority(t)
			start := func() *relay {
				return startNeighbour(t, ca, engine, withOpenPayload, "HOLDMAIL_MAX_RECIPIENT_MESSAGES=3", "HOLDMAIL_OPENPAYLOAD_MAX_BYTES=4mb")
			}
			story(t, neighbours{start(), start(), ca})
		})
	}
}

// startNeighbour starts a relay that can reach others with the same authority.
func startNeighbour(t *testing.T, ca *certificateAuthority, engine string, env ...string) *relay {
	p := ca.issue(t, "localhost")
	r := newRelay(t, append(env, "HOLDMAIL_TLS_CERT="+p.Chain, "HOLDMAIL_TLS_KEY="+p.Key, "SSL_CERT_FILE="+ca.File, atHome, "ARCHON_DIDCOMM_DB="+engine)...)
	if engine == "redis" {
		server := redistest.New(t)
		server.Start(t)
		r.Env = append(r.Env, "ARCHON_REDIS_URL="+server.URL)
	}
	r.overTLS(ca.pool(), "localhost")
	r.Env = append(r.Env, "HOLDMAIL_PUBLIC_URL=https://localhost"+r.URL[strings.LastIndexByte(r.URL, ':'):])
	r.start(t)
	return r
}

// routeTo returns a plan with one step for the relay at a URL. A Store also keeps the message here.
func routeTo(kind, url string) extra {
	service := fmt.Sprintf(`{"id":"#s","t":"OpenPayload%sService","s":%q}`, map[string]string{"Forward": "Relay", "Store": "Cache"}[kind], url)
	there := extra{"service_did": "did:peer:2.S" + base64.RawURLEncoding.EncodeToString([]byte(service)), "service_id": "#s", "priority": 0, "weight": 1}
	step := extra{"id": "s", "type": kind, "targets": []extra{there}}
	if kind == "Store" {
		step["targets"] = []extra{{"service_did": here, "service_id": "#cache", "priority": 1, "weight": 1}, there}
		step["placement"] = extra{"desired_replicas": 2, "required_replicas": 1, "selection": "Priority"}
	}
	return rule("", extra{"type": "DeliveryPlan/v1", "entry_step": "s", "steps": []extra{step}})
}

// routeReport is how policies fare, for an owner or in the status.
type routeReport struct {
	Targets []struct {
		Name, Reason    string
		Waiting, Failed int
		Failing         bool
	}
	DeadLetters     []struct{ Reason string }
	StayingPersonas []string
}

func (r *relay) reportFor(t testing.TB, w wallet) routeReport {
	t.Helper()
	return decoded[routeReport](t, r.postJSON(t, "/delivery-policies/report", r.boundProof(t, w)))
}

func (r *relay) routes(t testing.TB) (report routeReport) {
	t.Helper()
	out, _ := r.command("status", "--json").Output() // its exit code reports problems of the relay
	if err := json.Unmarshal(out, &report); err != nil {
		t.Fatal(err)
	}
	return report
}

// awaitMessages waits until a mailbox has so many messages.
func (r *relay) awaitMessages(t testing.TB, w wallet, n int) (mail []message) {
	t.Helper()
	eventually(t, 2*time.Minute, func() (ok bool, reason string) {
		time.Sleep(50 * time.Millisecond) // within the budget for reads
		mail, _ = r.fetch(w)
		return len(mail) == n, fmt.Sprintf("%d messages, want %d\n%s", len(mail), n, r.log)
	})
	return mail
}

func (s payloadShelf) awaitCount(t testing.TB, n int) {
	t.Helper()
	eventually(t, 2*time.Minute, func() (bool, string) {
		time.Sleep(50 * time.Millisecond) // within the budget for reads
		a := s.relay.send(t, s.summary())
		return strings.Contains(string(a.Body), fmt.Sprintf(`"count":%d}`, n)), fmt.Sprintf("%d %s, want %d messages", a.Status, a.Body, n)
	})
}

func TestCopiesOfPartsLeaveRoomForWholeMessages(t *testing.T) {
	t.Parallel()
	const size = 900 << 10
	for _, engine := range testedEngines() {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			ca := newCertificateAuthority(t)
			own := startNeighbour(t, ca, engine)
			friend := startNeighbour(t, ca, engine, "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=3mb", "ARCHON_DIDCOMM_UPLOAD_LIMIT=1mb")
			part := func(text string, to wallet) []byte {
				_, rest, _ := strings.Cut(string(envelope(size, text, to)), ",")
				return []byte(`{"protected":"` + base64.RawURLEncoding.EncodeToString([]byte(`{"holdmail_part":true}`)) + `",` + rest)
			}
			ann := newWallet(t)
			own.setRules(t, ann, ofDID(ann), 1, routeTo("Store", friend.publicURL()))
			first, whole := part("1", ann), envelope(size, "photo", ann)
			for _, packed := range [][]byte{first, part("2", ann), part("3", ann), whole} {
				wantDeposit(t, own, packed, http.StatusOK)
			}
			if mail := friend.awaitMessages(t, ann, 2); mail[0].Message != string(first) || mail[1].Message != string(whole) {
				t.Error("the friend's relay has other copies than the first part and the whole message")
			}
			eventually(t, time.Minute, func() (bool, string) {
				got := own.reportFor(t, ann).Targets
				isSettled := len(got) == 1 && got[0].Failed == 2 && got[0].Waiting == 0 && !got[0].Failing
				return isSettled && strings.Contains(got[0].Reason, "no room"), fmt.Sprintf("targets %+v, want two copies that found no room", got)
			})
			losses := friend.postJSON(t, "/delivery-policies/report", merged(friend.boundProof(t, ann), extra{"losses": true}))
			if !strings.Contains(string(losses.Body), `"refused":{"count":0}`) {
				t.Errorf("the friend's relay reports %s, want no loss", losses.Body)
			}

			onlyThere := routeTo("Store", friend.publicURL())
			step := onlyThere["action"].(extra)["steps"].([]extra)[0]
			step["targets"], step["placement"].(extra)["desired_replicas"] = step["targets"].([]extra)[1:], 1
			for _, only := range []extra{onlyThere, routeTo("Forward", friend.publicURL())} {
				bob := newWallet(t)
				own.setRules(t, bob, ofDID(bob), 1, only)
				wantDeposit(t, own, part("1", bob), http.StatusOK)
				wantDeposit(t, own, part("2", bob), http.StatusOK)
				friend.awaitMessages(t, bob, 2)
			}
		})
	}
}

func TestAMoveTakesAlongOnlyTheOwnersMailAndGetsItsCopies(t *testing.T) {
	withNeighbours(t, func(t *testing.T, n neighbours) {
		ann, bob := newWallet(t), newWallet(t)
		friend := startRecordingServer(t, n.ca, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"ids":["1","2"]}`) })
		n.old.setRules(t, ann, ofDID(ann), 1, routeTo("Forward", n.next.publicURL()))
		n.old.setRules(t, ann, ofPersona("work"), 1, rule("", storeAndArchive()))
		n.next.setRules(t, ann, ofDID(ann), 1, routeTo("Store", friend.Endpoint))
		group := envelope(900, "for both", ann, bob)
		wantDeposit(t, n.old, group, http.StatusOK)
		n.next.awaitMessages(t, ann, 1)
		eventually(t, 2*time.Minute, func() (bool, string) { return len(friend.take()) > 0, "the new relay sends no copy" })
		wantDeposit(t, n.old, group, http.StatusOK) // a true repeat
		wantMail(t, n.old, ann)
		wantMail(t, n.next, bob)
		if got := n.old.reportFor(t, ann).StayingPersonas; !slices.Equal(got, []string{"work"}) {
			t.Errorf("these personas stay: %q, want work", got)
		}

		n.next.setRules(t, ann, ofDID(ann), 2, routeTo("Forward", friend.Endpoint))
		wantDeposit(t, n.old, envelope(700, "after a second move", ann), http.StatusOK)
		mail := n.next.awaitMessages(t, ann, 2)
		if dead := n.next.routes(t).DeadLetters; len(dead) != 1 || len(friend.take()) > 0 {
			t.Errorf("dead letters %v, want one and no second forward", dead)
		}
		if _, err := n.next.remove(ann, mail[1].ID); err != nil || len(n.next.routes(t).DeadLetters) > 0 {
			t.Errorf("the dead letter stays after its removal: %v", err)
		}
	})
}

func TestMailThatAForeignRelaySendsBackEndsInTheMailbox(t *testing.T) {
	withNeighbours(t, func(t *testing.T, n neighbours) {
		var got sync.Map
		foreign := "https://" + serveTLS(t, listenLocally(t), n.ca.issue(t, "localhost"), func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			got.Store(string(body), true)
			io.WriteString(w, `{"ids":["1"],"success":true}`)
		})
		ann, eve := newWallet(t), newPayloadOwner()
		wantType(t, eve.register(t, n.old, payloadService("Cache", n.next)), http.StatusAccepted)
		n.old.setRules(t, ann, ofDID(ann), 1, routeTo("Forward", foreign))
		eve.setRules(t, n.old, routeTo("Forward", foreign))
		packed, parcel := envelope(700, "back", ann), eve.envelope(100, nil)
		for range 2 {
			wantDeposit(t, n.old, packed, http.StatusOK)
			n.old.mustRelay(t, "accepted", parcel)
			eventually(t, 2*time.Minute, func() (bool, string) {
				_, first := got.Load(string(packed))
				_, second := got.Load(parcel)
				return first && second, "the foreign relay lacks an envelope"
			})
		}
		n.old.awaitMessages(t, ann, 1)
		eve.cache(n.old).awaitCount(t, 1) // although her document names no cache here
		eve.cache(n.old).acknowledgeAll(t)
		stranger := payloadOwner{eve.DID, newPayloadOwner().key}
		wantCode(t, n.old.send(t, stranger.cache(n.old).summary()), http.StatusUnauthorized, "invalid_proof")
	})
}

func TestAnAliasReachesItsOwnerAtTheNextRelay(t *testing.T) {
	withNeighbours(t, func(t *testing.T, n neighbours) {
		ann, other := withCacheAt(t, n.old), withCacheAt(t, n.next)
		wantType(t, ann.register(t, n.next, payloadService("Cache", n.next)), http.StatusAccepted)
		ann.change(t, n.old, "add_alias", extra{"alias": "ann"})
		other.change(t, n.next, "add_alias", extra{"alias": "ann"})
		ann.setRules(t, n.old, routeTo("Forward", n.next.publicURL()))
		n.old.mustRelay(t, "accepted", ann.envelope(100, extra{"to": "ann"}))
		ann.cache(n.next).awaitCount(t, 1)
		other.cache(n.next).want(t)
	})
}

func TestCopiesForAFriendWhoIsFullBlockNothingAndAreReported(t *testing.T) {
	withNeighbours(t, func(t *testing.T, n neighbours) {
		friend := startRecordingServer(t, n.ca, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) })
		ann, bob, eve := newWallet(t), newWallet(t), withCacheAt(t, n.old)
		n.old.setRules(t, ann, ofDID(ann), 1, routeTo("Store", friend.Endpoint))
		n.old.setRules(t, bob, ofDID(bob), 1, rule("", storeAndArchive()))
		for i := range 5 {
			wantDeposit(t, n.old, envelope(900, fmt.Sprint(i), ann, bob), http.StatusOK)
			for _, w := range []wallet{ann, bob} {
				if _, err := n.old.remove(w, n.old.awaitMessages(t, w, 1)[0].ID); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got := n.old.reportFor(t, ann).Targets; len(got) != 1 || got[0].Name != friend.Endpoint || got[0].Waiting != 3 || got[0].Failed != 2 {
			t.Errorf("the owner sees %+v, want 3 copies that wait and 2 that have failed", got)
		}
		if got := n.old.reportFor(t, bob).Targets; len(got) != 1 || got[0].Name != "the archive here" || got[0].Failed != 2 {
			t.Errorf("the other owner sees %+v, want 2 copies that its archive lacks", got)
		}
		if out, _ := n.old.command("doctor", "relay").CombinedOutput(); !strings.Contains(string(out), "copies for "+friend.Endpoint+" keep failing") {
			t.Errorf("doctor prints\n%s", out)
		}
		wantType(t, n.old.postJSON(t, "/delivery-policies/report", merged(n.old.boundProof(t, bob), extra{"did": ann.DID})), http.StatusUnauthorized)

		eve.setRules(t, n.old, routeTo("Store", friend.Endpoint))
		for range 4 { // more than the space of one recipient
			n.old.mustRelay(t, "accepted", eve.envelope(500<<10, nil))
			eve.cache(n.old).acknowledgeAll(t)
		}
		if got := n.old.routes(t).Targets; len(got) != 2 || got[0].Waiting != 3+1 || got[0].Failed != 2+3 {
			t.Errorf("the status has %+v, want one more copy that waits and 3 more that have failed", got)
		}
	})
}

func TestAMessageThatIsRefusedForGoodDelaysNoOther(t *testing.T) {
	withNeighbours(t, func(t *testing.T, n neighbours) {
		ann := newWallet(t)
		n.old.setRules(t, ann, ofDID(ann), 1, routeTo("Store", n.next.publicURL()))
		n.next.setRules(t, ann, ofDID(ann), 1, rule("ads", reject(1)))
		wantType(t, n.old.depositWith(t, "", envelope(700, "first", ann), extra{"tag": "ads"}), http.StatusOK)
		wantDeposit(t, n.old, envelope(700, "second", ann), http.StatusOK)
		n.next.awaitMessages(t, ann, 1) // long before the route timeout
		if got := n.old.reportFor(t, ann).Targets; len(got) != 1 || got[0].Failed != 1 || got[0].Reason != "the endpoint answered 403" {
			t.Errorf("the owner sees %+v, want the refusal", got)
		}
	})
}

func TestOnlyItsOperatorSetsThePolicyOfARegisteredPersona(t *testing.T) {
	forEachEngine(t, []string{withOpenPayload, publicURL}, func(t *testing.T, r *relay) {
		firm, ann, wallet := withCacheAt(t, r), withCacheAt(t, r), newWallet(t)
		wantType(t, firm.registerPersona(t, r, "corp"), http.StatusAccepted)
		wantCode(t, ann.putRules(t, r, ofPersona("corp"), rule("", reject(1))), http.StatusForbidden, "not_persona_operator")
		wantJSON(t, firm.putRules(t, r, ofPersona("corp"), rule("", reject(451))), `{"revision":1}`)
		r.setRules(t, wallet, ofPersona("corp"), 1, rule("", reject(2)))
		wantCode(t, r.relayEnvelope(t, ann.envelope(100, extra{"to": ann.DID + "@corp"})), http.StatusForbidden, "policy_rejected")
		if a := r.send(t, request{Method: http.MethodGet, Path: ofPersona("corp").path}); !strings.Contains(string(a.Body), firm.DID) {
			t.Errorf("the policy of the persona is %s, want that of its operator", a.Body)
		}
	})
}
