package transport

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/tests/porttest"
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
