package transport

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

func TestWithoutNATLoopbackSendTakesTheLocalWayToAnEarlierDomain(t *testing.T) {
	proxy := porttest.NewServer(t, nil) // the way over the network ends here
	proxy.Close()
	relay := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"endpoint":"https://new.example/didcomm","ids":["1"]}`)
	}))
	defer relay.Close()
	t.Setenv("HOLDMAIL_ENV_FILE", "")
	t.Setenv("ARCHON_DIDCOMM_PORT", strings.TrimPrefix(relay.URL, "https://127.0.0.1:"))
	t.Setenv("HOLDMAIL_PUBLIC_URL", "https://new.example")
	t.Setenv("HOLDMAIL_ACME_DOMAIN", "new.example,old.example")
	t.Setenv("HOLDMAIL_ACME_ACCEPT_TERMS", "yes")
	t.Setenv("HOLDMAIL_DATA", t.TempDir())
	for _, want := range []bool{true, false} {
		s := Sender{Network: NewNetwork(proxy.Listener.Addr().String())}
		s.natBlocks = func(_ context.Context, _ outgoing.Rule, _, ownHost string) bool {
			return want && ownHost == "new.example"
		}
		if err := s.Send(t.Context(), "https://old.example/didcomm", []byte("{}")); (err == nil) != want {
			t.Errorf("Send = %v, want it stored here: %v", err, want)
		}
	}
}

func TestAnAddressThatWasGivenUpIsToldFromAnotherRelay(t *testing.T) {
	relayNamed := func(name string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"endpoint":"`+name+`"}`)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	const present = "https://new.example/didcomm"
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	t.Setenv("HOLDMAIL_ENV_FILE", "")
	t.Setenv("ARCHON_DIDCOMM_PORT", strings.TrimPrefix(relayNamed(present), "http://127.0.0.1:"))
	t.Setenv("HOLDMAIL_PUBLIC_URL", "https://new.example")
	t.Setenv("HOLDMAIL_DATA", t.TempDir())
	for _, tt := range []struct {
		name, address string
		want          Responder
	}{
		{"the present address", present, ThisRelay},
		{"a proxy that still leads here", relayNamed(present), ThisRelay},
		{"a proxy with 404", proxy.URL, NoRelay},
		{"a closed port", "http://" + porttest.Closed(t), NoRelay},
		{"another relay", relayNamed("https://far.example/didcomm"), OtherRelay},
		{"a relay without a name", relayNamed(""), OtherRelay},
		{"an onion address", "http://p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion", OtherRelay},
	} {
		if got := NewNetwork("").ResponderAt(t.Context(), tt.address); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}
