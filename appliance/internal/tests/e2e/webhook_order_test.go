//go:build slow

package e2e

import (
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// deployer is a target that gets numbered events. The first try of some fails.
type deployer struct {
	url    string
	called chan<- struct{}

	mu       sync.Mutex // guards the rest
	runs     []int
	accepted []int
}

func startDeployer(t *testing.T, failEvery int, called chan<- struct{}) *deployer {
	d := &deployer{called: called}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if n, err := strconv.Atoi(string(body)); err != nil || !d.run(n, n%failEvery == 0) { // a kill can cut a body off
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(server.Close)
	d.url = server.URL
	return d
}

func (d *deployer) run(n int, failsFirst bool) (accepted bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	accepted = !failsFirst || slices.Contains(d.runs, n)
	d.runs = append(d.runs, n)
	if accepted {
		d.accepted = append(d.accepted, n)
	}
	select {
	case d.called <- struct{}{}:
	default:
	}
	return accepted
}

func (d *deployer) got() (runs, accepted []int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.runs), slices.Compact(slices.Clone(d.accepted))
}

// Each round adds to the backlog, starts pull, and kills it while it fetches, or while a target has an event.
func TestAnOrderHoldsAcrossKills(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"strict", "latest"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			called := make(chan struct{})
			targets := []*deployer{startDeployer(t, 47, called), startDeployer(t, 60, called)}
			h := pairedHome(t, nil, "HOLDMAIL_HOOK_ADDRESS_DELIVERIES=1000")
			h.command = func() *exec.Cmd { return h.holdmail(tested, "pull", "--relay", h.relay.URL) }
			h.relay.start(t)
			hook := h.addHook(t, "site", "--to", targets[0].url, "--to", targets[1].url, "--order", order)
			h.run(t, "pull", "--once", "--relay", h.relay.URL)
			random, sent := rand.New(rand.NewPCG(seed(), 0)), 0
			for round := range sized(6, 40) {
				for range 20 {
					sent++
					if a := h.deliver(t, hook, strconv.Itoa(sent)); a.Status != http.StatusOK {
						t.Fatalf("event %d: answered %d", sent, a.Status)
					}
				}
				h.spawn(t)
				moment := time.After(time.Duration(random.IntN(150)) * time.Millisecond)
				if round%3 != 0 {
					moment = time.After(time.Minute)
				}
				select {
				case <-called:
				case <-moment:
				}
				h.kill(t)
			}
			h.spawn(t)
			eventually(t, 3*time.Minute, func() (bool, string) {
				log := h.run(t, "hook", "log", "--json")
				return strings.Count(log, "\n") == sent && !strings.Contains(log, `"waiting"`), log + h.log.String()
			})
			for _, target := range targets {
				runs, accepted := target.got()
				if !slices.IsSorted(runs) || !slices.Contains(accepted, sent) {
					t.Errorf("a target got %v; want no older event after a newer one, and %d last", runs, sent)
				}
				if order == "strict" && len(accepted) != sent || order == "latest" && len(accepted) > sent/20 {
					t.Errorf("of %d events, a target has accepted %v", sent, accepted)
				}
			}
		})
	}
}
