package dispatch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// holdmail status shows the reason to people, and cuts long ones.
func TestTheReasonOfAFailedLookupIsShort(t *testing.T) {
	down := &safehttp.Failure{Message: "the endpoint's host refused the connection", Cause: errors.New("dial tcp 192.0.2.1:443: connection refused")}
	for _, tt := range []struct {
		err  error
		want string
	}{
		{fmt.Errorf("resolver unreachable: did:web: %w", down), "the endpoint's host refused the connection"},
		{errors.New("the DID has no service with this id"), "the DID has no service with this id"},
	} {
		if got := failureOf(lookupFailure(tt.err)); got.reason != tt.want || got.final {
			t.Errorf("failureOf = %+v, want the reason %q", got, tt.want)
		}
	}
}

func TestARefusalWithADateDelaysTheNextTry(t *testing.T) {
	refusal := failureAt(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", "Mon, 04 May 2026 15:00:00 GMT")
		w.Header().Set("Retry-After", "Mon, 04 May 2026 16:00:00 GMT")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	inOutage(t, "for an hour", copyTo("a.example"), func(o *outage) {
		o.wrapSend = func(Sender) Sender { return &failsOnce{Sender: o, failure: refusal} }
		o.restart()
		o.mail(week, "one")
		o.pass(59 * time.Minute)
		o.wantAt("a")
		o.pass(time.Hour)
		o.wantAt("a", "one")
	})
}

// failsOnce is a Sender whose first try fails.
type failsOnce struct {
	Sender
	failure error
}

func (f *failsOnce) Send(ctx context.Context, to safehttp.Endpoint, e deliver.Stored, limits ...quota.Limit) error {
	if err := f.failure; err != nil {
		f.failure = nil
		return err
	}
	return f.Sender.Send(ctx, to, e, limits...)
}

// failureAt returns the error of a real courier at a relay that answers with h. The relay poses as an onion
// service, because a courier hides what an address on loopback answers.
func failureAt(t *testing.T, h http.HandlerFunc) error {
	t.Helper()
	server := httptest.NewUnstartedServer(h)
	server.Listener = socksListener{server.Listener}
	server.Start()
	defer server.Close()
	to, err := safehttp.ParseEndpoint("http://p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion")
	if err != nil {
		t.Fatal(err)
	}
	c := safehttp.NewCourier(safehttp.Options{Proxy: server.Listener.Addr().String()})
	err = c.Send(t.Context(), to, safehttp.Message{Progress: func(int) {}, Targets: []safehttp.Target{{Accept: func(int, []byte) error { return nil }}}})
	if err == nil {
		t.Fatal("the relay accepted the envelope, want a refusal")
	}
	return err
}

// socksListener grants the SOCKS5 request of each connection, and then returns the connection itself.
type socksListener struct{ net.Listener }

func (l socksListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	// An error shows as a failed delivery.
	greeting, request := make([]byte, 2), make([]byte, 5)
	io.ReadFull(conn, greeting)
	io.CopyN(io.Discard, conn, int64(greeting[1])) // the methods of authentication
	conn.Write([]byte{5, 0})
	io.ReadFull(conn, request)
	io.CopyN(io.Discard, conn, int64(request[4])+2) // the host and the port
	conn.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	return conn, nil
}

// The assembly counts on 2 MiB when it sets the limit of the heap. The limit here is lower, because the map of the
// delays grows by another 320 KiB after millions of keys.
func TestFullTablesFitIntoTheirMemory(t *testing.T) {
	before := heap()
	d := newDelays(firstRetry)
	for i := range 20 * maxDelays { // a map grows while keys come and go
		d.extend(queueKey{mailbox: uint64(i), target: 1}, unreachableBackoff, failure{envelope: uuid.NewV4().String(), reason: fmt.Sprint(i, strings.Repeat("x", maxReasonBytes))}, 0, 0)
	}
	queues := map[queueKey]*queue{}
	for i := range maxQueues {
		q := &queue{}
		for q.add(uuid.NewV4().String()) {
		}
		queues[queueKey{mailbox: uint64(i), target: 1}] = q
	}
	if used := heap() - before; used > 3<<19 {
		t.Errorf("the tables take %d bytes, want at most %d", used, 3<<19)
	}
	if len(queues) != maxQueues || d.byKey.Len() != maxDelays {
		t.Errorf("%d queues, %d delays", len(queues), d.byKey.Len())
	}
}
