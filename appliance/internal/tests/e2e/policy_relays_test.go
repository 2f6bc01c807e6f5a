//go:build slow

package e2e

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/decred/dcrd/dcrec/secp256k1/v4"
	"github.com/mr-tron/base58"
)

// startNetwork returns four relays with HTTPS that can reach each other. They give up a relay that does not
// answer after two seconds.
func startNetwork(t *testing.T, env ...string) (relays [4]*relay) {
	t.Helper()
	ca := newCertificateAuthority(t)
	p := ca.issue(t, "localhost")
	for i := range relays {
		r := newRelay(t, "HOLDMAIL_TLS_CERT="+p.Chain, "HOLDMAIL_TLS_KEY="+p.Key, "SSL_CERT_FILE="+ca.File, atHome, "HOLDMAIL_ROUTE_TIMEOUT=2")
		r.overTLS(ca.pool(), "localhost")
		r.Env = slices.Concat(r.Env, env, []string{"HOLDMAIL_PUBLIC_URL=https://localhost:" + r.port()})
		r.start(t)
		relays[i] = r
	}
	return relays
}

func (r *relay) port() string { return r.URL[strings.LastIndexByte(r.URL, ':')+1:] }

// did returns the DID of a relay of startNetwork.
func (r *relay) did() string { return "did:web:localhost%3A" + r.port() + ":didcomm" }

// step returns a step of a delivery plan that names services of relays. The first relay has the greatest
// priority.
func step(id, kind string, relays ...*relay) extra {
	service := map[string]string{"Store": "#cache", "Forward": "#relay", "Archive": "#archive"}[kind]
	var targets []extra
	for i, r := range relays {
		targets = append(targets, extra{"service_did": r.did(), "service_id": service, "priority": 100 - i, "weight": 1})
	}
	s := extra{"id": id, "type": kind, "targets": targets}
	if kind == "Store" {
		s["placement"] = extra{"desired_replicas": len(relays), "required_replicas": 1, "selection": "Priority"}
	}
	return s
}

// plan returns an action that begins with the first of the steps. A failure of each leads to the next.
func plan(steps ...extra) extra {
	var transitions []extra
	for i, s := range steps[1:] {
		transitions = append(transitions, extra{"from": steps[i]["id"], "to": s["id"], "trigger": "Failure", "mode": "Next"})
	}
	return extra{"type": "DeliveryPlan/v1", "entry_step": steps[0]["id"], "steps": steps, "transitions": transitions}
}

// correspondence is a number of messages for a wallet, packed by didcomm-node.
type correspondence struct {
	owner     wallet
	texts     []string
	Keys      json.RawMessage
	Envelopes []string
}

func newCorrespondence(t testing.TB, owner wallet, messages int) (c correspondence) {
	t.Helper()
	c.owner = owner
	for i := range messages {
		c.texts = append(c.texts, fmt.Sprintf("Nachricht %d, grüße", i))
	}
	runEnvelopes(t, extra{"did": owner.DID, "pack": c.texts}, &c)
	return c
}

// depositAll deposits the envelopes in order.
func (c correspondence) depositAll(t testing.TB, r *relay, members extra) {
	t.Helper()
	for _, packed := range c.Envelopes {
		wantType(t, r.depositWith(t, "/didcomm", []byte(packed), members), http.StatusOK)
	}
}

// awaitAt waits until a relay has all messages, and opens them. A message may be there twice.
func (c correspondence) awaitAt(t testing.TB, r *relay) {
	t.Helper()
	var envelopes []string
	countDown(t, 2*time.Minute, func() (int, string) {
		mail, err := r.fetch(c.owner)
		if err != nil {
			return math.MaxInt, err.Error()
		}
		envelopes = envelopes[:0]
		for _, m := range mail {
			if !slices.Contains(envelopes, m.Message) {
				envelopes = append(envelopes, m.Message)
			}
		}
		return max(len(c.texts)-len(envelopes), len(envelopes)-len(c.texts)), fmt.Sprintf("%d of %d messages have arrived\n%s", len(envelopes), len(c.texts), r.log)
	})
	var opened struct{ Texts []string }
	runEnvelopes(t, extra{"did": c.owner.DID, "keys": c.Keys, "open": envelopes}, &opened)
	slices.Sort(opened.Texts)
	want := slices.Sorted(slices.Values(c.texts))
	if !slices.Equal(opened.Texts, want) {
		t.Errorf("opened %q, want %q", opened.Texts, want)
	}
}

// runEnvelopes runs envelopes.mjs.
func runEnvelopes(t testing.TB, task extra, answer any) {
	t.Helper()
	input, err := json.Marshal(task)
	if err != nil {
		t.Fatal(err)
	}
	node := exec.CommandContext(t.Context(), program(t, "node"), "envelopes.mjs")
	node.Stdin = strings.NewReader(string(input))
	out, err := node.Output()
	if err == nil {
		err = json.Unmarshal(out, answer)
	}
	if err != nil {
		t.Fatalf("envelopes.mjs: %v\n%s", err, out)
	}
}

func TestPoliciesOverFourRelays(t *testing.T) {
	t.Parallel()
	all := t // a relay ends with the test that has started it
	installClients(t)
	relays := startNetwork(t)
	home, near, far, last := relays[0], relays[1], relays[2], relays[3]

	t.Run("a copy arrives when its relay returns", func(t *testing.T) {
		c := newCorrespondence(t, newWallet(t), 3)
		home.setRules(t, c.owner, ofDID(c.owner), 1, rule("", plan(step("store", "Store", home, near, far))))
		near.kill(t)
		c.depositAll(t, home, nil)
		c.awaitAt(t, home)
		c.awaitAt(t, far)
		near.start(all)
		c.awaitAt(t, near)
	})

	t.Run("all copies expire together", func(t *testing.T) {
		c := newCorrespondence(t, newWallet(t), 2)
		home.setRules(t, c.owner, ofDID(c.owner), 1, rule("", plan(step("store", "Store", home, near, far))))
		c.depositAll(t, home, extra{"ttl": "20s"})
		for _, r := range relays[:3] {
			c.awaitAt(t, r)
		}
		eventually(t, time.Minute, func() (bool, string) {
			mail, err := home.fetch(c.owner)
			return err == nil && len(mail) == 0, fmt.Sprintf("%d messages (%v)", len(mail), err)
		})
		wantMail(t, near, c.owner)
		wantMail(t, far, c.owner)
	})

	t.Run("a relay that is down is replaced", func(t *testing.T) {
		c := newCorrespondence(t, newWallet(t), 2)
		home.setRules(t, c.owner, ofDID(c.owner), 1, rule("", plan(step("forward", "Forward", near), step("store", "Store", last))))
		near.kill(t)
		c.depositAll(t, home, nil)
		c.awaitAt(t, last)
		near.start(all)
		wantMail(t, home, c.owner)
	})

	t.Run("mail stays here if every relay is down", func(t *testing.T) {
		c := newCorrespondence(t, newWallet(t), 2)
		home.setRules(t, c.owner, ofDID(c.owner), 1, rule("", plan(step("forward", "Forward", near))))
		near.kill(t)
		c.depositAll(t, home, nil)
		c.awaitAt(t, home)
		near.start(all)
	})

	t.Run("a relay that is killed sends on what it has accepted", func(t *testing.T) {
		c := newCorrespondence(t, newWallet(t), 30)
		home.setRules(t, c.owner, ofDID(c.owner), 1, rule("", plan(step("forward", "Forward", far))))
		for i, packed := range c.Envelopes {
			wantType(t, home.depositWith(t, "/didcomm", []byte(packed), nil), http.StatusOK)
			if i%10 == 9 {
				home.kill(t)
				home.start(all)
			}
		}
		c.awaitAt(t, far)
		wantMail(t, home, c.owner)
	})

	t.Run("two relays that forward to each other make no loop", func(t *testing.T) {
		c := newCorrespondence(t, newWallet(t), 3)
		home.setRules(t, c.owner, ofDID(c.owner), 1, rule("", plan(step("forward", "Forward", near))))
		near.setRules(t, c.owner, ofDID(c.owner), 1, rule("", plan(step("forward", "Forward", home))))
		c.depositAll(t, home, nil)
		c.awaitAt(t, near)
		wantMail(t, home, c.owner)
	})

	t.Run("messages spread by weight", func(t *testing.T) { testSpread(t, home, []*relay{near, far, last}) })
}

// An agent that follows only the DIDComm specification takes envelopes at its endpoint, and answers 202
// without ids.
func TestAStandardAgentGetsACopy(t *testing.T) {
	t.Parallel()
	ca := newCertificateAuthority(t)
	agent := startRecordingServer(t, ca, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/didcomm" {
			http.NotFound(w, r)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	})
	home, owner := startRelay(t, "SSL_CERT_FILE="+ca.File, atHome, publicURL), newWallet(t)
	service := base64.RawURLEncoding.EncodeToString([]byte(`{"id":"#in","t":"dm","s":{"uri":"` + agent.Endpoint + `","a":["didcomm/v2"]}}`))
	did := "did:peer:2.V" + strings.TrimPrefix(newWallet(t).DID, "did:key:") + ".S" + service
	home.setRules(t, owner, ofDID(owner), 1, rule("", plan(extra{
		"id": "store", "type": "Store",
		"targets": []extra{
			{"service_did": here, "service_id": "#cache", "priority": 1, "weight": 1},
			{"service_did": did, "service_id": "#in", "priority": 0, "weight": 1},
		},
		"placement": extra{"desired_replicas": 2, "required_replicas": 1, "selection": "Priority"},
	})))
	for _, want := range [][]string{{"/didcomm/api/v1/messages", "/didcomm"}, {"/didcomm"}} {
		if _, err := home.deposit(envelope(700, strings.Join(want, " "), owner)); err != nil {
			t.Fatal(err)
		}
		var posts []string
		eventually(t, time.Minute, func() (bool, string) {
			posts = append(posts, agent.take()...)
			return len(posts) >= len(want), fmt.Sprintf("posts to %q\n%s", posts, home.log)
		})
		if !slices.Equal(posts, want) {
			t.Errorf("posts to %q, want %q", posts, want)
		}
	}
	if mail, err := home.fetch(owner); err != nil || len(mail) != 2 {
		t.Errorf("the mailbox has %d messages (%v), want 2", len(mail), err)
	}
}

// testSpread deposits 1,000 envelopes that are the same in every run, and compares where they go with the
// specification's order.
func testSpread(t *testing.T, from *relay, relays []*relay) {
	const envelopes = 1000
	owner := fixedWallet("spread")
	weights := []int{5, 3, 2}
	var targets []extra
	for i, r := range relays {
		targets = append(targets, extra{"service_did": r.did(), "service_id": "#cache", "priority": 1, "weight": weights[i]})
	}
	store := extra{"id": "store", "type": "Store", "targets": targets, "placement": extra{"desired_replicas": 1, "required_replicas": 1, "selection": "Weighted"}}
	from.setRules(t, owner, ofDID(owner), 1, rule("", plan(store)))

	want := map[*relay][]string{}
	for i := range envelopes {
		packed := envelope(600, fmt.Sprint(i), owner)
		first := firstByWeight(packed, relays, weights)
		want[first] = append(want[first], string(packed))
		wantType(t, from.depositWith(t, "/didcomm", packed, nil), http.StatusOK)
	}
	for i, r := range relays {
		countDown(t, 2*time.Minute, func() (int, string) {
			mail, err := r.fetch(owner)
			return len(want[r]) - len(mail), fmt.Sprintf("%d of %d messages (%v)", len(mail), len(want[r]), err)
		})
		mail, err := r.fetch(owner)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range mail {
			got = append(got, m.Message)
		}
		slices.Sort(got)
		slices.Sort(want[r])
		if !slices.Equal(got, want[r]) {
			t.Errorf("relay %d has %d messages, want the %d that its weight gives it", i, len(got), len(want[r]))
		}
		share := float64(envelopes*weights[i]) / 10
		if off := math.Abs(float64(len(got)) - share); off > 80 { // five standard deviations
			t.Errorf("relay %d has %d messages, want about %.0f", i, len(got), share)
		}
	}
}

// firstByWeight returns the relay that the specification's weighted order puts first.
func firstByWeight(packed []byte, relays []*relay, weights []int) *relay {
	name := sha256.Sum256(packed)
	draw := sha256.Sum256([]byte("openpayload:weighted-store:v1|" + hex.EncodeToString(name[:]) + "|1|0"))
	index := make([]int, len(relays))
	sum := 0
	for i := range relays {
		index[i] = i
		sum += weights[i]
	}
	slices.SortFunc(index, func(a, b int) int { return strings.Compare(relays[a].did(), relays[b].did()) })
	x := new(big.Int).SetBytes(draw[:8]).Uint64() % uint64(sum)
	for _, i := range index {
		if x < uint64(weights[i]) {
			return relays[i]
		}
		x -= uint64(weights[i])
	}
	panic("the sum of the weights is wrong")
}

// fixedWallet returns the wallet whose key is the hash of a name.
func fixedWallet(name string) wallet {
	secret := sha256.Sum256([]byte(name))
	var scalar secp256k1.ModNScalar
	if scalar.SetBytes(&secret) != 0 {
		panic("not a key: take another name")
	}
	key := secp256k1.NewPrivateKey(&scalar)
	multikey := append([]byte{0xe7, 0x01}, key.PubKey().SerializeCompressed()...)
	return wallet{DID: "did:key:z" + base58.Encode(multikey), key: key}
}
