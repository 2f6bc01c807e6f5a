package appliance

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/egress"
)

const newEndpoint, oldEndpoint = "https://new.example/didcomm", "https://old.example/didcomm"

// twoDomains starts a relay that has moved from one domain to another. Its transport leads each https URL to the relay's
// listener for Tor, which needs no certificate.
func twoDomains(t *testing.T) (webhookRelay, config.Config) {
	c := memoryConfig(t)
	c.PublicURL, c.Onion.Listen, c.Onion.Circuits = "https://new.example", "127.0.0.1:0", false
	c.DataFolder = t.TempDir()
	c.HTTPS = config.HTTPS{Domains: []string{"new.example", "old.example"}, AcceptTerms: true, Directory: "https://127.0.0.1:1"}
	var a *Appliance
	r := webhookRelay{t: t, key: newKey(t)}.start(c, func(opened *Appliance) { a = opened })
	t.Cleanup(r.stop)
	r.url, r.client = "https://old.example", &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialTLSContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, a.listeners[1].Addr().String())
		},
	}}
	r.register()
	return r, c
}

func TestAnEarlierDomainStaysTheRelaysOwn(t *testing.T) {
	r, c := twoDomains(t)
	r.send("sms")
	if got := r.receive().URL; !strings.HasPrefix(got, "https://old.example/hooks/") {
		t.Errorf("a webhook has the URL %s, want the one that its sender has signed", got)
	}
	if got := r.ask("GET", "/didcomm/did.json", ""); !strings.Contains(got, `"did:web:old.example:didcomm"`) {
		t.Errorf("the document is %s, want the DID of the old name", got)
	}
	old, _ := egress.ParseEndpoint(oldEndpoint)
	if !slices.Contains(ownEndpoints(c), old) || !slices.Contains(ownNames(c), "did:web:old.example:didcomm") {
		t.Errorf("the relay's endpoints are %v and its DIDs %v, want the old name among them", ownEndpoints(c), ownNames(c))
	}
}

func TestProofsWorkAtEachDomainAndAtNoOtherHost(t *testing.T) {
	r, _ := twoDomains(t)
	ann, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	// Released programs compare the member audience with the main name.
	if got := r.ask("GET", "/didcomm/api/v1/challenge?did="+string(ann.DID()), ""); !strings.Contains(got, `"audience":"`+newEndpoint) {
		t.Errorf("the challenge at the earlier domain is %s, want the main name as its audience", got)
	}
	for _, tt := range []struct {
		called, audience string
		want             error
	}{
		{called: newEndpoint},
		{called: oldEndpoint},
		{called: oldEndpoint, audience: oldEndpoint},
		{called: oldEndpoint, audience: newEndpoint},
		{called: oldEndpoint, audience: "https://other.example/didcomm", want: client.ErrAudience},
		{called: "https://other.example/didcomm", want: client.ErrAudience},
	} {
		relay, err := client.New(tt.called)
		if err != nil {
			t.Fatal(err)
		}
		relay.HTTP, relay.NamedOnly, relay.Audience = r.client, true, tt.audience
		if _, err := relay.Fetch(t.Context(), ann); !errors.Is(err, tt.want) {
			t.Errorf("%+v: got %v", tt, err)
		}
		if got, err := relay.Endpoint(t.Context()); got != newEndpoint {
			t.Errorf("%s publishes %q, %v; want %s", tt.called, got, err, newEndpoint)
		}
	}
}
