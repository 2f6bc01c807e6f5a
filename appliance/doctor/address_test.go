package doctor_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/status"
)

// at returns the figures of a relay with this address for senders.
func at(endpoint string) status.Snapshot {
	return status.Snapshot{Endpoint: endpoint, Address: "0.0.0.0:4236"}
}

func TestAddressFindsOutWhySendersCannotReachTheRelay(t *testing.T) {
	answers := func(code int, body string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(code)
			fmt.Fprint(w, body)
		})
	}
	closed := httptest.NewServer(nil)
	closed.Close()
	proxy := httptest.NewServer(answers(http.StatusBadGateway, "<html>"))
	defer proxy.Close()
	untrusted := httptest.NewTLSServer(answers(http.StatusOK, `{"ready":true}`))
	defer untrusted.Close()
	for _, tt := range []struct{ name, endpoint, want, do string }{
		{"a closed port", closed.URL, "connection refused", "listens at 0.0.0.0:4236"},
		{"a proxy that leads elsewhere", proxy.URL, "answered 502", "pass requests on to 0.0.0.0:4236"},
		{"a certificate of its own", untrusted.URL, "certificate", "give the proxy"},
		{"a domain without an address", "https://relay.invalid", "relay.invalid", "DNS record"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			wantOnly(t, doctor.Address(t.Context(), at(tt.endpoint)), tt.want, tt.do)
		})
	}
	ready := httptest.NewServer(answers(http.StatusOK, `{"ready":true}`))
	defer ready.Close()
	full := httptest.NewServer(answers(http.StatusServiceUnavailable, `{"ready":false,"reason":"the disk is full"}`))
	defer full.Close()
	for _, endpoint := range []string{ready.URL, full.URL} {
		if got := doctor.Address(t.Context(), at(endpoint)); len(got) != 1 || got[0].Wrong() {
			t.Errorf("findings: %+v, want that the relay answers", got)
		}
	}
}

func TestAddressDoesNotGuess(t *testing.T) {
	for _, endpoint := range []string{"", "http://2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion"} {
		if got := doctor.Address(t.Context(), at(endpoint)); got != nil {
			t.Errorf("findings for %q: %+v", endpoint, got)
		}
	}
}
