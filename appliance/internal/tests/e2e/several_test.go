//go:build slow

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"
)

// forEachBalancer runs a test with each load balancer.
func forEachBalancer(t *testing.T, test func(t *testing.T, balancer string)) {
	for _, balancer := range []string{"Caddy", "nginx"} {
		t.Run(balancer, func(t *testing.T) { test(t, balancer) })
	}
}

// Each call of a fetch reaches another relay: the challenge, the fetch that waits, and the deposit.
func TestMailReachesWalletsBehindALoadBalancer(t *testing.T) {
	t.Parallel()
	forEachBalancer(t, func(t *testing.T, balancer string) {
		c, ann := startCluster(t, balancer), newWallet(t)
		c.sendBrokenRequests(t)
		for i := range 12 {
			if i == 6 {
				c.relays[1].kill(t)
			}
			fetch := c.wait(t, "", ann)
			if i%2 == 0 {
				time.Sleep(100 * time.Millisecond) // the fetch usually waits by then
			}
			id := c.depositAgain(t, envelope(300, fmt.Sprint("mail ", i), ann))
			err := <-fetch.answer
			for tries := 0; err != nil && tries < 10; tries++ { // it was sent to the relay that was killed
				fetch = c.wait(t, "", ann)
				err = <-fetch.answer
			}
			if err != nil || len(fetch.got.Messages) != 1 || fetch.got.Messages[0].ID != id {
				t.Fatalf("round %d: %v, %+v; want the message\n%s", i, err, fetch.got, c.journal())
			}
			eventually(t, time.Minute, func() (bool, string) {
				_, err := c.remove(ann, id)
				return err == nil, fmt.Sprint(err)
			})
		}
	})
}

// sendBrokenRequests sends what makes a load balancer believe that a relay has failed: a body that is not chunked as
// announced, and a long one that the relay refuses before its end. All relays must stay in use.
func (c cluster) sendBrokenRequests(t testing.TB) {
	t.Helper()
	const maxBody = 4 << 20
	for range 4 * len(c.relays) {
		converse(t, c.relay, "POST /didcomm HTTP/1.1\r\nHost: relay\r\nTransfer-Encoding: chunked\r\n\r\nno length\r\n", "")
		if _, err := c.call(http.MethodPost, "/nothing", "text/plain", make([]byte, maxBody)); err != nil {
			t.Log(err) // the answer can be lost while the body is on its way
		}
	}
	for range c.relays {
		a, err := c.call(http.MethodGet, "/api/v1/capabilities", "", nil)
		if err != nil || a.Status != http.StatusOK {
			t.Fatalf("after broken requests: %d %s, %v; want 200", a.Status, a.Body, err)
		}
	}
}

// depositAgain deposits until it succeeds. Caddy may answer with 502 when a relay has gone.
func (c cluster) depositAgain(t testing.TB, packed []byte) (id string) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		ids, err := c.deposit(packed)
		if err != nil {
			return false, err.Error()
		}
		id = ids[0]
		return true, ""
	})
	return id
}

func TestChallengeIsValidOnceAtAllRelays(t *testing.T) {
	t.Parallel()
	c, ann := startCluster(t, "Caddy"), newWallet(t)
	for i := range c.relays {
		text, valid := challenge(t, c.relays[i]), 0
		var g sync.WaitGroup
		results := make([]error, 12)
		for j := range results {
			g.Go(func() { _, results[j] = c.relays[(i+j+1)%len(c.relays)].fetchWith(ann, text) })
		}
		g.Wait()
		for _, err := range results {
			if refused, ok := errors.AsType[*refusal](err); err == nil {
				valid++
			} else if !ok || refused.Status != http.StatusUnauthorized {
				t.Error(err)
			}
		}
		if valid != 1 {
			t.Errorf("a challenge was valid %d times", valid)
		}
	}
}

// The wallets encrypt and decrypt real messages.
func TestNodeClientsBehindALoadBalancer(t *testing.T) {
	t.Parallel()
	installClients(t)
	g := startGatekeeper(t)
	c := startCluster(t, "Caddy", "ARCHON_GATEKEEPER_URL="+g.URL)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, program(t, "node"), "clients.mjs")
	node.Env = append(os.Environ(), "RELAY="+c.URL, "GATEKEEPER="+g.URL)
	if out, err := node.CombinedOutput(); err != nil {
		t.Fatalf("clients.mjs: %v\n%s\n%s", err, out, c.journal())
	}
}

// The home computer polls, acknowledges and answers through the load balancer, so that a sender is rarely at the
// relay that the home computer calls.
func TestWebhooksBehindALoadBalancer(t *testing.T) {
	t.Parallel()
	forEachBalancer(t, func(t *testing.T, balancer string) {
		h := newHomeComputer(t)
		c := startCluster(t, balancer, h.relay.Env[len(h.relay.Env)-1]) // the setup code
		path := h.addHook(t, "live")
		c.serve(t, h, path)
		answers := func(moment string) {
			t.Helper()
			for i := range 6 {
				a := h.live(t, path, fmt.Sprint(moment, i))
				for tries := 0; a.Status == http.StatusBadGateway && tries < 10; tries++ { // senders try again
					a = h.live(t, path, fmt.Sprint(moment, i))
				}
				if a.Status != http.StatusOK || !strings.Contains(string(a.Body), `"handled"`) {
					t.Errorf("%s: answered %d %s, want the answer of the receiver", moment, a.Status, a.Body)
				}
			}
		}
		answers("three relays")
		c.relays[0].kill(t)
		answers("two relays")
		c.relays[0].start(t)
		c.relays[1].stop(t)
		answers("after a restart")
		counts := map[string]int{}
		for _, got := range h.receiver.handled(t) {
			if counts[got.ID]++; counts[got.ID] > 1 {
				t.Errorf("delivery %s was handled twice", got.ID)
			}
		}
	})
}
