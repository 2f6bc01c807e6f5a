//go:build slow

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// confirmed is the answer of a relay that has an envelope.
const confirmed = `{"ids":["6f1c2a3e-58a1-4c52-9d0b-6a3f0e0f7b11"]}`

// internet is a relay with a public address, and other machines with public addresses, which
// are all on one cable. The settings of the relay are the defaults.
type internet struct {
	cable network
	*relay
	ca      *certificateAuthority
	clients int
}

// farHost is the address of the other machines' servers.
const farHost = "9.2.0.1"

func newInternet(t testing.TB) *internet {
	t.Helper()
	n := newNetwork(t)
	address(t, n.relay, "9.0.0.1/8")
	address(t, n.clients, farHost+"/8")
	ca := newCertificateAuthority(t)
	r := newRelay(t, "ARCHON_BIND_ADDRESS=9.0.0.1", "SSL_CERT_FILE="+ca.File, "HOLDMAIL_RATE_LIMIT=on")
	r.Run = slices.Concat([]string{"ip", "netns", "exec", n.relay}, r.Run)
	r.URL = strings.Replace(r.URL, "127.0.0.1", "9.0.0.1", 1)
	i := &internet{cable: n, relay: r, ca: ca}
	r.client = i.newClient(t)
	r.start(t)
	return i
}

// newClient returns a client with an address of its own.
func (i *internet) newClient(t testing.TB) *http.Client {
	t.Helper()
	i.clients++
	from := fmt.Sprintf("9.1.0.%d", i.clients)
	address(t, i.cable.clients, from+"/8")
	return i.cable.client(from)
}

// from returns the relay as another client sees it.
func (i *internet) from(c *http.Client) *relay {
	r := *i.relay
	r.client = c
	return &r
}

// serve starts a server on the other machines and returns its endpoint.
func (i *internet) serve(t testing.TB, answer http.HandlerFunc) (endpoint string) {
	t.Helper()
	return "https://" + serveTLS(t, i.cable.listen(t, farHost+":0"), i.ca.issue(t, farHost), answer)
}

func confirm(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	io.WriteString(w, confirmed)
}

// Clients of eight addresses deliver to a server that finishes the TLS handshake and then says
// nothing. Once, 32 such calls blocked deliver for everybody for 75 seconds.
func TestMuteServersDoNotBlockDeliver(t *testing.T) {
	t.Parallel()
	i := newInternet(t)
	mute, good := i.serve(t, neverAnswer), i.serve(t, confirm)
	slow := i.serve(t, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		time.Sleep(8 * time.Second) // a relay behind a slow connection
		io.WriteString(w, confirmed)
	})
	w := newWallet(t)
	packed := envelope(700, "x", w)

	patient := i.from(i.newClient(t)).deliverMeanwhile(t, w, slow, packed)
	var attack sync.WaitGroup
	for range 8 {
		eve := i.from(i.newClient(t))
		for range 4 {
			answered := eve.deliverMeanwhile(t, w, mute, packed)
			attack.Go(func() { <-answered })
		}
	}
	for n := range 4 {
		honest := i.from(i.newClient(t))
		start := time.Now()
		a := honest.deliver(t, w, good, packed)
		t.Logf("honest delivery %d: %d after %v", n, a.Status, time.Since(start).Round(time.Millisecond))
		if a.Status != http.StatusOK {
			t.Errorf("honest delivery %d: %d %s", n, a.Status, a.Body)
		}
	}
	if a := <-patient; a.Status != http.StatusOK {
		t.Errorf("delivery to a slow relay: %d %s", a.Status, a.Body)
	}
	i.kill(t) // ends the attack
	attack.Wait()
}

// Two envelopes of the largest size do not fit into the memory for deliveries.
func TestALargeDeliveryToAMuteServerMakesWay(t *testing.T) {
	t.Parallel()
	i := newInternet(t)
	arrived := make(chan bool, 1)
	mute := i.serve(t, func(w http.ResponseWriter, r *http.Request) {
		arrived <- true
		neverAnswer(w, r)
	})
	good := i.serve(t, confirm)
	w := newWallet(t)
	packed := envelope(5_200_000, "x", w)
	attack := i.from(i.newClient(t)).deliverMeanwhile(t, w, mute, packed)
	<-arrived
	time.Sleep(5 * time.Second) // the age at which it can be ended for another
	wantType(t, i.from(i.newClient(t)).deliver(t, w, good, packed), http.StatusOK)
	wantRefusal(t, <-attack, http.StatusServiceUnavailable)
}

func TestTenDeliveriesOfOneClientAtTheSameTime(t *testing.T) {
	t.Parallel()
	i := newInternet(t)
	good := i.serve(t, func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Second)
		confirm(w, r)
	})
	w := newWallet(t)
	var all []chan answer
	for range 10 {
		all = append(all, i.deliverMeanwhile(t, w, good, envelope(20_000, "x", w)))
	}
	for _, answered := range all {
		wantType(t, <-answered, http.StatusOK)
	}
}

// A client learns why a public relay did not take its envelope.
func TestFailuresOfPublicRelays(t *testing.T) {
	t.Parallel()
	i := newInternet(t)
	elsewhere := i.serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") })
	w := newWallet(t)
	for name, tt := range map[string]struct {
		endpoint, says, retryAfter string
	}{
		"mailbox full": {i.serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "60")
			w.WriteHeader(http.StatusTooManyRequests)
		}), "delivery to HOST failed: 429", "60"},
		"refused before it is read": {i.serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusRequestEntityTooLarge) }),
			"delivery to HOST failed: 413", ""},
		"redirect": {i.serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", elsewhere)
			w.WriteHeader(http.StatusTemporaryRedirect)
		}), "delivery to HOST failed: endpoint redirected (307); redirects are not followed", ""},
		"web server":             {i.serve(t, func(http.ResponseWriter, *http.Request) {}), "the endpoint's answer is not a relay's", ""},
		"closed port":            {"https://" + farHost + ":1", "the endpoint's host refused the connection", ""},
		"a port of this machine": {"https://9.0.0.1:1", hidden, ""},
	} {
		a := i.deliver(t, w, tt.endpoint, envelope(1_500_000, "x", w))
		tt.says = strings.Replace(tt.says, "HOST", strings.TrimPrefix(tt.endpoint, "https://"), 1)
		if said := wantRefusal(t, a, http.StatusBadGateway); said != tt.says || a.Header.Get("Retry-After") != tt.retryAfter {
			t.Errorf("%s: %q, Retry-After %q; want %q, %q", name, said, a.Header.Get("Retry-After"), tt.says, tt.retryAfter)
		}
	}
}
