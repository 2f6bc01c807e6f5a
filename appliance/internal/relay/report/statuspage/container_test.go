package statuspage

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
)

func TestThePageLeavesLoopbackOnlyForAPublishedPort(t *testing.T) {
	defer func(real func() []netip.Prefix) { container.Networks = real }(container.Networks)
	bridge := []netip.Prefix{netip.MustParsePrefix("172.18.0.0/16")}
	for _, tt := range []struct {
		networks []netip.Prefix
		hostPort uint16
		leaves   bool
	}{{bridge, 81, true}, {bridge, 0, false}, {nil, 81, false}} {
		container.Networks = func() []netip.Prefix { return tt.networks }
		s := New(Options{Listen: "127.0.0.1:0", HostPort: tt.hostPort, Log: slog.New(slog.DiscardHandler)})
		link, err := s.Link()
		if err != nil {
			t.Fatal(err)
		}
		if s.address.(*net.TCPAddr).IP.IsLoopback() == tt.leaves || strings.HasPrefix(link, "http://127.0.0.1:81/#") != tt.leaves {
			t.Errorf("%+v: the page listens at %s, and has the link %s", tt, s.address, link)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		s.Serve(ended)
	}
}
