//go:build slow

package e2e

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// liveOnSmallChanges runs the relay under a load in which each change fits into a record of the redo log: deposits for one
// owner and for two, removals, expiry, webhooks and their acknowledgements, policies, the notes of forwarded mail, and the
// rows of OpenPayload. It kills the relay so many times, and checks what each kill has left. A stop in order follows.
func (p *poweredRelay) liveOnSmallChanges(t testing.TB, kills int) {
	t.Helper()
	p.forwarded = newHistory(p.disk.Now)
	p.Env = append(p.Env, startRouteTarget(t, func(k messageKey) { p.forwarded.removing(k) }))
	p.begin(t)
	p.parcels.size = func(rnd *rand.Rand) int { return 500 + rnd.IntN(2_000) }
	p.setRules(t, p.traveller, ofDID(p.traveller), 1, routeTo("Forward", "http://"+unservedOnionName))
	for range kills {
		p.loadWithSmallChanges(t, true)
		p.kills = append(p.kills, p.disk.Now())
		p.checkKilled(t)
		p.restart.sent = p.disk.Now()
		p.start(t)
		p.restart.answered = p.disk.Now()
	}
	p.loadWithSmallChanges(t, false)
	p.stop(t)
}

// loadWithSmallChanges uses the relay until it has accepted some more of each kind.
func (p *poweredRelay) loadWithSmallChanges(t testing.TB, kill bool) {
	t.Helper()
	goals := map[*history]int{p.history: 100, p.forwarded: 10, p.parcels.history: 10}
	for h := range goals {
		goals[h] += h.countAccepted()
	}
	work := func() (left int, reason string) {
		for h, goal := range goals {
			left += max(0, goal-h.countAccepted())
		}
		return left, "too little was accepted"
	}
	p.runClients(t, work, kill,
		p.sendSmall, p.sendSmall, p.collect, p.sendBriefly, p.sendWebhook, p.collectWebhooks, p.sendParcel, p.collectParcels, p.sendAway,
		func(*rand.Rand) error { return p.revisePolicy(t) })
}

// checkKilled checks a copy of what a kill has left. That is all that the relay has written, with or without a sync.
func (p *poweredRelay) checkKilled(t testing.TB) {
	t.Helper()
	for _, f := range try(t, func(t testing.TB) {
		disk := t.TempDir()
		command(t, "cp", "--archive", p.Dir, filepath.Join(disk, "data"))
		p.checkDisk(t, p.disk.Now()+1, disk)
	}) {
		t.Errorf("after a kill: %s", f)
	}
}

// revisionKey is the key of a revision of the ruler's policy. The next revision removes it.
func revisionKey(n int) messageKey { return messageKey{did: fmt.Sprint("revision ", n)} }

// revision returns the revision of the ruler's policy, or 0.
func (p *poweredRelay) revision(t testing.TB) int {
	t.Helper()
	a := p.readPolicy(t, p.ruler, ofDID(p.ruler).path)
	if a.Status == http.StatusNotFound {
		return 0
	}
	return decoded[struct{ Revision int }](t, a).Revision
}

// revisePolicy replaces the ruler's policy.
func (p *poweredRelay) revisePolicy(t testing.TB) error {
	failures := try(t, func(t testing.TB) {
		var last []messageKey
		n := p.revision(t)
		if n > 0 {
			last = append(last, revisionKey(n))
		}
		p.history.sending(fmt.Sprintf("revision %d of the policy", n+1), revisionKey(n+1))
		p.history.removing(last...)
		if p.setRules(t, p.ruler, ofDID(p.ruler), n+1, rule("ads", reject(1))); !t.Failed() {
			p.history.accepted(revisionKey(n + 1))
			p.history.removed(last...)
		}
	})
	if len(failures) > 0 {
		return errors.New(strings.Join(failures, "\n"))
	}
	return nil
}

// sendAway deposits an envelope that the relay keeps with a note until the far relay has it.
func (p *poweredRelay) sendAway(rnd *rand.Rand) error {
	name := fmt.Sprintf("forwarded envelope %016x", rnd.Uint64())
	body := envelope(1_200+rnd.IntN(2_000), name, p.traveller)
	key, _ := forwardedKey(body)
	p.forwarded.sending(name, key)
	_, err := p.relay.deposit(body)
	if err == nil {
		p.forwarded.accepted(key)
	}
	return err
}

var ciphertextStart = regexp.MustCompile(`ciphertext[\\":]+([\w-]{48})`)

// forwardedKey returns the key of an envelope of sendAway, which may be quoted in a request.
func forwardedKey(body []byte) (k messageKey, ok bool) {
	found := ciphertextStart.FindSubmatch(body)
	if found == nil {
		return k, false
	}
	return messageKey{did: string(found[1])}, true
}

// startRouteTarget plays a relay that accepts all forwarded envelopes. It returns the setting with which a relay reaches it.
func startRouteTarget(t testing.TB, arrived func(messageKey)) (setting string) {
	t.Helper()
	far := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		k, ok := forwardedKey(body)
		if err != nil || !ok {
			http.NotFound(w, r)
			return
		}
		arrived(k)
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"ids":["1"]}`)
	}))
	t.Cleanup(far.Close)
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
	return "ARCHON_DIDCOMM_TOR_PROXY=" + proxy
}

// expectForwarded prepares the relay for its start after a cut. The result waits until it has forwarded each accepted
// envelope that the far relay did not have at the cut.
func (p *poweredRelay) expectForwarded(t testing.TB, cut int) (await func()) {
	t.Helper()
	if p.forwarded == nil {
		return func() {}
	}
	var mu sync.Mutex // guards arrived
	arrived := map[messageKey]bool{}
	p.Env = append(p.Env, startRouteTarget(t, func(k messageKey) {
		mu.Lock()
		defer mu.Unlock()
		arrived[k] = true
	}))
	missing := func() (int, string) {
		mu.Lock()
		defer mu.Unlock()
		failures := try(t, func(t testing.TB) { p.forwarded.compare(t, cut, slices.Collect(maps.Keys(arrived))) })
		return len(failures), strings.Join(failures, "\n")
	}
	return func() { countDown(t, time.Minute, missing) }
}
