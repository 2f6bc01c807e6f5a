//go:build slow

package e2e

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestEachSourceAddressHasItsOwnBudget(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	for _, cidr := range []string{"203.0.113.1/24", "192.168.9.1/24", "2001:db8::1/32"} {
		address(t, n.relay, cidr)
	}
	clients := []string{"203.0.113.7", "203.0.113.8", "192.168.9.7",
		"2001:db8:1:7::1", "2001:db8:1:7::2", "2001:db8:1:8::1", "2001:db8:1:9::1", "2001:db8:1:a::1", "2001:db8:1:b::1", "2001:db8:2::1"}
	for _, c := range clients {
		width := "/24"
		if strings.Contains(c, ":") {
			width = "/32"
		}
		address(t, n.clients, c+width)
	}
	r := newRelay(t, "ARCHON_BIND_ADDRESS=::", "HOLDMAIL_RATE_LIMIT=on",
		"ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=2", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	r.Run = slices.Concat([]string{"ip", "netns", "exec", n.relay}, r.Run)
	port := r.URL[strings.LastIndex(r.URL, ":"):]
	r.URL, r.client = "http://192.168.9.1"+port, n.client("192.168.9.7")
	r.start(t)

	ask := func(from string) error {
		r.client, r.URL = n.client(from), "http://203.0.113.1"+port
		switch {
		case strings.Contains(from, ":"):
			r.URL = "http://[2001:db8::1]" + port
		case strings.HasPrefix(from, "192."):
			r.URL = "http://192.168.9.1" + port
		}
		_, err := r.challenge()
		return err
	}
	twice := func(from string) {
		t.Helper()
		for range 2 {
			if err := ask(from); err != nil {
				t.Errorf("from %s: %v", from, err)
			}
		}
	}
	refused := func(from, why string) {
		t.Helper()
		var no *refusal
		if err := ask(from); !errors.As(err, &no) || no.Status != http.StatusTooManyRequests {
			t.Errorf("from %s: %v; want 429, %s", from, err, why)
		}
	}
	twice("203.0.113.7")
	refused("203.0.113.7", "its budget is spent")
	twice("203.0.113.8")
	for range 5 {
		twice("192.168.9.7") // a private address is not a source
	}
	twice("2001:db8:1:7::1")
	refused("2001:db8:1:7::2", "it is the same /64")
	twice("2001:db8:1:8::1")
	twice("2001:db8:1:9::1")
	twice("2001:db8:1:a::1")
	refused("2001:db8:1:b::1", "the /48 has four times the budget of one")
	twice("2001:db8:2::1")
}
