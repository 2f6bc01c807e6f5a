package verdicttest_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/tests/verdicttest"
)

func TestOnlyAnAnswerThatEndsAMessageShowsAPrivateHost(t *testing.T) {
	var g sync.WaitGroup
	defer g.Wait()
	for _, a := range verdicttest.Answers() {
		server := httptest.NewTLSServer(a)
		t.Cleanup(server.Close)
		to, err := safehttp.ParseEndpoint(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		o := safehttp.Options{
			Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, TLS: server.Client().Transport.(*http.Transport).TLSClientConfig,
			Clearnet: safehttp.Timeouts{Connect: time.Second, Total: time.Minute}, // a hidden failure takes all the time for connecting
		}
		want := 0
		if a.Want.Ends() {
			o.Clearnet.Connect, want = time.Minute, a.Status
		}
		c := safehttp.NewCourier(o)
		accept := func(int, []byte) error { return &safehttp.Failure{Party: safehttp.Relay} }
		g.Go(func() {
			err := c.Send(t.Context(), to, safehttp.Message{Targets: []safehttp.Target{{Accept: accept}}, Progress: func(int) {}, Refuses: func(int) bool { return true }})
			if f, ok := errors.AsType[*safehttp.Failure](err); !ok || f.Status != want || strings.HasPrefix(f.Message, "no relay was reached") != (want == 0) {
				t.Errorf("%s: %+v, want the status %d", a.Name, f, want)
			}
		})
	}
}
