package natprobe

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/outgoing"
)

const home, other = "93.184.216.2", "93.184.216.3"

// routerOf returns a router that knows these hosts, and whose connections fail with dialErr.
func routerOf(hosts map[string]string, dialErr error) *router {
	return &router{
		lookup: func(_ context.Context, _, host string) (found []netip.Addr, _ error) {
			for a := range strings.FieldsSeq(hosts[host]) {
				found = append(found, netip.MustParseAddr(a))
			}
			return found, nil
		},
		dial: func(context.Context, string, string) (net.Conn, error) { return nil, dialErr },
	}
}

func TestOnlyANameWithTheOwnPublicAddressesIsBlocked(t *testing.T) {
	refused := errors.New("refused")
	for _, tt := range []struct {
		name, old, own string
		dialErr        error
		want           bool
	}{
		{"the same address", home, home, refused, true},
		{"the relay's own name has more", home, other + " " + home, refused, true},
		{"another relay that is down", other, home, refused, false},
		{"one of two addresses", home + " " + other, home, refused, false},
		{"unknown names", "", "", refused, false},
		{"a router that is offline", "192.168.0.1", "192.168.0.1", refused, false},
		{"the lookup for the connection fails", home, home, &net.DNSError{}, false},
	} {
		r := routerOf(map[string]string{"old.example": tt.old, "new.example": tt.own}, tt.dialErr)
		if got := r.blocks(t.Context(), outgoing.Rule{}, "https://old.example", "new.example"); got != tt.want {
			t.Errorf("%s: blocks = %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestAServerForEitherNameIsNoRouter(t *testing.T) {
	server := httptest.NewUnstartedServer(nil) // its certificate is for example.com
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	for names, want := range map[[2]string]bool{{"old.example", "new.example"}: true, {"example.com", "new.example"}: false, {"old.example", "example.com"}: false} {
		r := routerOf(map[string]string{names[0]: home, names[1]: home}, nil)
		r.dial = func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("tcp", server.Listener.Addr().String())
		}
		if got := r.blocks(t.Context(), outgoing.Rule{}, "https://"+names[0], names[1]); got != want {
			t.Errorf("%s: blocks = %v, want %v", names, got, want)
		}
	}
}

func TestATimeoutIsRememberedUntilTheNameMoves(t *testing.T) {
	hosts := map[string]string{"new.example": home}
	r := routerOf(hosts, os.ErrDeadlineExceeded)
	for _, address := range []string{home, home, other} {
		hosts["old.example"] = address
		if got := r.blocks(t.Context(), outgoing.Rule{}, "https://old.example", "new.example"); got != (address == home) {
			t.Errorf("at %s: blocks = %v, want %v", address, got, !got)
		}
		r.dial = nil // a second connection panics
	}
}

func TestARuleForTorAllowsNoLookup(t *testing.T) {
	for _, rule := range []outgoing.Rule{{OnlyTor: true}, {Always: true}, {Torsocks: true}} {
		if new(router).blocks(t.Context(), rule, "https://old.example", "new.example") { // a lookup panics
			t.Errorf("%+v: blocks = true, want false", rule)
		}
	}
}
