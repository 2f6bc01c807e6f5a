package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// delivery is a good call for r to bring packed to endpoint, on behalf of w.
func delivery(t testing.TB, r *relay, w wallet, endpoint, packed any) proof {
	t.Helper()
	p := prove(t, r, w)
	p["endpoint"], p["message"] = endpoint, packed
	return p
}

// deliver makes that call.
func (r *relay) deliver(t testing.TB, w wallet, endpoint string, packed []byte) answer {
	t.Helper()
	return r.presentDelivery(t, delivery(t, r, w, endpoint, string(packed)))
}

// presentLetter makes a call to deliver.
func (r *relay) presentDelivery(t testing.TB, p proof) answer {
	t.Helper()
	a, err := r.call(http.MethodPost, "/didcomm/api/v1/deliver", "application/json", p.json(t))
	if err != nil {
		t.Fatalf("%v\n%s", err, r.log)
	}
	return a
}

// deliverMeanwhile begins that call, whose answer is empty if it fails.
func (r *relay) deliverMeanwhile(t testing.TB, w wallet, endpoint string, packed []byte) (answered chan answer) {
	t.Helper()
	body := delivery(t, r, w, endpoint, string(packed)).json(t)
	answered = make(chan answer, 1)
	go func() {
		a, _ := r.call(http.MethodPost, "/didcomm/api/v1/deliver", "application/json", body)
		answered <- a
	}()
	return answered
}

func (p proof) json(t testing.TB) []byte {
	t.Helper()
	body, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

// startFarRelay is a relay with HTTPS, whose authority's file is returned.
func startFarRelay(t testing.TB, env ...string) (far *relay, authority string) {
	t.Helper()
	ca := newCertificateAuthority(t)
	p := ca.issue(t)
	far = newRelay(t, append([]string{"HOLDMAIL_TLS_CERT=" + p.Chain, "HOLDMAIL_TLS_KEY=" + p.Key}, env...)...)
	far.overTLS(ca.pool(), "127.0.0.1")
	far.start(t)
	return far, ca.File
}

// atHome lets a relay deliver to the test's own servers.
const atHome = "HOLDMAIL_DELIVER_PRIVATE=127.0.0.0/8"

// hidden is what a client learns of a failure at a host without a public address.
const hidden = "no relay was reached: the endpoint's host is unknown, or in a private network"

func TestDeliverForwardsToAnotherRelay(t *testing.T) {
	t.Parallel()
	far, authority := startFarRelay(t)
	near := startRelay(t, "SSL_CERT_FILE="+authority, atHome)
	ann, bob := newWallet(t), newWallet(t)
	small, large := envelope(700, "small", bob), envelope(5_200_000, "large", bob)
	for _, packed := range [][]byte{small, large} {
		a := near.deliver(t, ann, far.URL+"/didcomm/", packed)
		var got struct{ IDs []string }
		wantType(t, a, http.StatusOK)
		if err := json.Unmarshal(a.Body, &got); err != nil || len(got.IDs) != 1 {
			t.Errorf("answer %s (%v)\n%s", a.Body, err, near.log)
		}
	}
	wantMail(t, far, bob, string(small), string(large))
}

func TestDeliverToThisRelayMakesNoConnection(t *testing.T) {
	t.Parallel()
	closed := porttest.Closed(t)
	near := startRelay(t, "HOLDMAIL_PUBLIC_URL=https://relay.invalid", "HOLDMAIL_ONION_NAME="+unservedOnionName,
		"ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=2500", "ARCHON_DIDCOMM_UPLOAD_LIMIT=2500")
	ann, bob := newWallet(t), newWallet(t)
	var mail []string
	for i, endpoint := range []string{"https://relay.invalid/didcomm", "https://RELAY.invalid.:443/", "http://" + unservedOnionName + "/didcomm"} {
		mail = append(mail, string(envelope(800, fmt.Sprint(i), bob)))
		wantType(t, near.deliver(t, ann, endpoint, []byte(mail[i])), http.StatusOK)
	}
	wantMail(t, near, bob, mail...)
	a := near.deliver(t, ann, "https://relay.invalid/didcomm", envelope(800, "one more", bob))
	if said := wantRefusal(t, a, http.StatusTooManyRequests); said != "mailbox full" {
		t.Errorf("over the cap: %q", said)
	}

	// A Host header makes nothing this relay's own.
	body := delivery(t, near, ann, "https://"+closed, mail[0]).json(t)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, near.URL+"/api/v1/deliver", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Host = closed
	if said := wantRefusal(t, near.roundTrip(t, req), http.StatusBadGateway); said != hidden {
		t.Errorf("with the endpoint as Host: %q", said)
	}
}

func TestDeliverRefusesBadRequests(t *testing.T) {
	t.Parallel()
	closed := porttest.Closed(t)
	near := startRelay(t)
	ann, bob := newWallet(t), newWallet(t)
	packed := string(envelope(700, "x", bob))
	for _, tt := range []struct {
		endpoint, packed any
		status           int
		says             string
	}{
		{"https://" + closed, packed, 502, hidden},
		{"http://" + unservedOnionName, packed, 502, "onion endpoint requires a Tor proxy (set ARCHON_DIDCOMM_TOR_PROXY)"},
		{"http://" + closed, packed, 400, "clearnet endpoint must use https"},
		{"https://ann@" + closed, packed, 400, "invalid endpoint URL: it may have no user, query or fragment"},
		{"ftp://" + closed, packed, 400, "clearnet endpoint must use https"},
		{"https://" + closed, `{"hello":"world"}`, 400, "not a DIDComm encrypted envelope: there is no ciphertext"},
		{"https://" + closed, map[string]any{}, 400, "endpoint and message are required"},
		{7, packed, 400, "endpoint and message are required"},
		{nil, packed, 400, "endpoint and message are required"},
	} {
		p := delivery(t, near, ann, tt.endpoint, tt.packed)
		if said := wantRefusal(t, near.presentDelivery(t, p), tt.status); said != tt.says {
			t.Errorf("%v: %q, want %q", tt.endpoint, said, tt.says)
		}
		wantRefusal(t, near.present(t, "fetch", p), http.StatusUnauthorized) // the challenge is spent
	}
	p := delivery(t, near, ann, "https://"+closed, packed)
	p["did"] = bob.DID
	wantRefusal(t, near.presentDelivery(t, p), http.StatusUnauthorized)
	delete(p, "did")
	wantRefusal(t, near.presentDelivery(t, p), http.StatusBadRequest)
}

// Go's HTTP client logs a response that nobody asked for. That line, too, must have the relay's format and level.
//
// The server is a Gatekeeper, because the relay keeps that connection open and always sees what follows an answer. On the
// connection of a delivery, it sees such bytes only if they win a race against the request.
func TestUnsolicitedResponsesKeepTheLogFormat(t *testing.T) {
	t.Parallel()
	gatekeeper := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		io.WriteString(conn, "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"+"\nlevel=ERROR msg=chosen")
		io.Copy(io.Discard, conn)
	}))
	t.Cleanup(gatekeeper.Close)
	near := startRelay(t, "ARCHON_GATEKEEPER_URL="+gatekeeper.URL, "HOLDMAIL_LOG_FORMAT=json", "HOLDMAIL_LOG_LEVEL=debug")
	ann := newWallet(t)
	ann.DID = "did:cid:unknown"
	eventually(t, time.Minute, func() (bool, string) {
		_, err := near.fetch(ann) // This makes the relay ask the Gatekeeper.
		return strings.Contains(near.log.String(), "Unsolicited response"), fmt.Sprintf("the fetch returns %v, and the log has:\n%s", err, near.log)
	})
	for line := range strings.Lines(near.log.String()) {
		if !json.Valid([]byte(strings.TrimPrefix(line, "  | "))) {
			t.Errorf("a line of the log is no record: %s", line)
		}
	}
}

func TestDeliverSpendsTheDepositBudget(t *testing.T) {
	t.Parallel()
	closed := porttest.Closed(t)
	ann, bob := newWallet(t), newWallet(t)
	eight := []wallet{ann, bob, newWallet(t), newWallet(t), newWallet(t), newWallet(t), newWallet(t), newWallet(t)}
	for name, tt := range map[string]struct {
		endpoint string
		packed   []byte // the budget allows one of it
		status   int    // of the answer to the first
	}{
		"to another relay":              {"https://" + closed, envelope(3000, "x", ann, bob), http.StatusBadGateway},
		"to this relay":                 {"https://relay.invalid", envelope(3000, "x", ann, bob), http.StatusOK},
		"to this relay, many mailboxes": {"https://relay.invalid", envelope(1700, "x", eight...), http.StatusOK}, // 512 bytes each
	} {
		t.Run(name, func(t *testing.T) {
			near := startRelayWithBudgets(t, "HOLDMAIL_PUBLIC_URL=https://relay.invalid", "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=5000",
				"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=5000", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400")
			wantType(t, near.deliver(t, ann, tt.endpoint, tt.packed), tt.status)
			wantOverBudget(t, near.deliver(t, ann, tt.endpoint, tt.packed))
		})
	}
}

// A slow delivery ends when its client leaves, when another one needs its slot, and when the
// relay stops.
func TestSlowDeliverCallsAreLimitedAndCancelled(t *testing.T) {
	t.Parallel()
	arrived, left := make(chan bool, 10), make(chan bool, 10)
	host := startWebServer(t, func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		arrived <- true
		<-r.Context().Done()
		left <- true
	})
	near := startRelay(t, "SSL_CERT_FILE="+host.Trust, "HOLDMAIL_MAX_DELIVERIES=1", atHome)
	ann := newWallet(t)
	packed := envelope(700, "x", ann)
	body := delivery(t, near, ann, "https://localhost:"+host.Port, string(packed)).json(t)
	conn, err := net.Dial("tcp", strings.TrimPrefix(near.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(conn, "POST /api/v1/deliver HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	<-arrived
	conn.Close()
	<-left

	slow := near.deliverMeanwhile(t, ann, "https://localhost:"+host.Port, packed)
	<-arrived
	last := near.deliverMeanwhile(t, ann, "https://localhost:"+host.Port, packed)
	a := <-slow
	if said := wantRefusal(t, a, http.StatusServiceUnavailable); said != "too many deliveries are under way" || a.Header.Get("Retry-After") == "" {
		t.Errorf("the slow one: %q, Retry-After %q", said, a.Header.Get("Retry-After"))
	}
	<-left
	<-arrived
	near.stop(t)
	if said := wantRefusal(t, <-last, http.StatusServiceUnavailable); said != "this relay is stopping" {
		t.Errorf("under way at the stop: %q", said)
	}
	select {
	case <-left:
	case <-time.After(10 * time.Second):
		t.Error("the other relay is still called")
	}
}
