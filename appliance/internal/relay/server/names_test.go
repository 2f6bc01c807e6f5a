package server

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/policy"
)

const testOnion = "2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion"

func TestARelayServesTheDocumentOfItsDID(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*config.Config)
		path   string
		want   string // beginning of the DID, or the error
	}{
		{"a public URL", func(c *config.Config) { c.PublicURL = "https://relay.example" }, "/didcomm/did.json", "did:web:relay.example:didcomm"},
		{"a public URL, called without the base path", func(c *config.Config) { c.PublicURL = "https://relay.example" }, "/did.json", "did:web:relay.example:didcomm"},
		{"no base path", func(c *config.Config) { c.PublicURL, c.BasePath = "https://relay.example", "" }, "/.well-known/did.json", "did:web:relay.example"},
		{"an onion service", func(c *config.Config) { c.OnionName, c.ShowIP = testOnion, true }, "/didcomm/did.json", "did:peer:2."},
		{"an onion service that hides", func(c *config.Config) { c.OnionName = testOnion }, "/didcomm/did.json", `{"error":"this relay has no public name`},
		{"no name", func(*config.Config) {}, "/didcomm/did.json", `{"error":"this relay has no public name`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := memoryConfig(t)
			tt.change(&c)
			url, stop := start(t, c)
			defer stop()
			res, err := http.Get(url + tt.path)
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			text, err := io.ReadAll(res.Body)
			if err != nil {
				t.Fatal(err)
			}
			id, found := did.ParseServices(text)
			if res.StatusCode == http.StatusNotFound {
				id = string(text)
			} else if mediaType := res.Header.Get("Content-Type"); mediaType != "application/did+json" || len(found) != 4 {
				t.Errorf("the document has the media type %s and the services %v", mediaType, found)
			}
			if !strings.HasPrefix(id, tt.want) {
				t.Errorf("the answer is for %s, want %s", id, tt.want)
			}
		})
	}
}

// A relay that gets a public URL is still meant by policies that name its onion service.
func TestARelayKnowsAllItsNames(t *testing.T) {
	c := memoryConfig(t)
	c.OnionName = testOnion
	names := ownNames(c)
	c.PublicURL = "https://relay.example"
	if got := ownNames(c); !slices.Contains(got, names[0]) || !slices.Contains(got, "did:web:relay.example:didcomm") {
		t.Errorf("names = %v, want the did:web and %s", got, names[0])
	}
	d := newDirectory(c, resolvers{})
	for _, name := range []string{policy.Here, string(names[0]), "did:web:relay.example:didcomm"} {
		if !d.Here(policy.Target{ServiceDID: name}) {
			t.Errorf("%s is not this relay", name)
		}
	}
	if d.Here(policy.Target{ServiceDID: "did:web:relay.example"}) {
		t.Error("the DID of the host is this relay, but its root may belong to another service")
	}
}

func TestOwnEndpoints(t *testing.T) {
	for _, tt := range []struct {
		url, onion, base string
		want             []string
	}{
		{"", "", "/didcomm", nil},
		{"https://relay.example", "", "/didcomm", []string{"https://relay.example", "https://relay.example/didcomm"}},
		{"https://relay.example/didcomm", "", "/didcomm", []string{"https://relay.example", "https://relay.example/didcomm"}},
		{"http://192.168.1.5:4236/mail", "", "/didcomm", []string{"http://192.168.1.5:4236/mail", "http://192.168.1.5:4236/mail/didcomm"}},
		{"", "Relay.onion", "/x", []string{"http://relay.onion", "http://relay.onion/x"}},
		{"https://relay.example", "relay.onion", "", []string{"https://relay.example", "http://relay.onion"}},
	} {
		var got []string
		for _, e := range ownEndpoints(config.Config{PublicURL: tt.url, OnionName: tt.onion, BasePath: tt.base}) {
			got = append(got, e.String())
		}
		if got = slices.Compact(got); !slices.Equal(got, tt.want) {
			t.Errorf("endpoints for URL %q, onion name %q, base path %q: %q, want %q", tt.url, tt.onion, tt.base, got, tt.want)
		}
	}
}

const newEndpoint, oldEndpoint = "https://new.example/didcomm", "https://old.example/didcomm"

// twoDomains starts a relay that has moved from one domain to another. Its transport leads each https URL to the relay's
// listener for Tor, which needs no certificate.
func twoDomains(t *testing.T, prepare ...func(*Appliance)) (webhookRelay, config.Config) {
	c := memoryConfig(t)
	c.PublicURL, c.Onion.Listen, c.Onion.Circuits = "https://new.example", "127.0.0.1:0", false
	c.DataFolder = t.TempDir()
	c.HTTPS = config.HTTPS{Domains: []string{"new.example", "old.example"}, AcceptTerms: true, Directory: "https://" + porttest.Closed(t)}
	var a *Appliance
	r := webhookRelay{t: t, key: newKey(t)}.start(c, func(opened *Appliance) {
		a = opened
		for _, p := range prepare {
			p(a)
		}
	})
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

func TestAnEarlierDomainIsServedButIsNoShortCut(t *testing.T) {
	r, c := twoDomains(t)
	r.send("sms")
	if got := r.receive().URL; !strings.HasPrefix(got, "https://old.example/hooks/") {
		t.Errorf("a webhook has the URL %s, want the one that its sender has signed", got)
	}
	if got := r.ask("GET", "/didcomm/did.json", ""); !strings.Contains(got, `"did:web:old.example:didcomm"`) {
		t.Errorf("the document is %s, want the DID of the old name", got)
	}
	usual := newDirectory(c, resolvers{})
	for d, want := range map[*services.Directory]bool{usual: false, withFurther(*usual, c, oldEndpoint): true} {
		place, err := d.At(oldEndpoint)
		if byDID := d.Here(policy.Target{ServiceDID: "did:web:old.example:didcomm"}); err != nil || place.Here != want || byDID != want {
			t.Errorf("the old name is here by its URL: %v, %v, and by its DID: %v; want %v", place.Here, err, byDID, want)
		}
	}
}

func TestOnlyACallAtAnEarlierDomainDeliversThereWithoutTheNetwork(t *testing.T) {
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	ctx, lookedUp := context.WithCancel(t.Context())
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		lookedUp()
		return nil, errors.New("no name server")
	}}
	r, _ := twoDomains(t)
	ann, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	deliverAt := func(ctx context.Context, called string) error {
		relay, err := client.New(called)
		if err == nil {
			relay.HTTP = r.client
			_, err = relay.Deliver(ctx, ann, oldEndpoint, []byte(`{"protected":"e30","ciphertext":"a","recipients":[{"header":{"kid":"did:cid:ben#k"}}]}`))
		}
		return err
	}
	if err := deliverAt(t.Context(), oldEndpoint); err != nil {
		t.Errorf("at the earlier domain: %v, want the message stored", err)
	}
	if err := deliverAt(ctx, newEndpoint); !errors.Is(err, context.Canceled) {
		t.Errorf("at the main domain: %v, want a lookup of the earlier one", err)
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
