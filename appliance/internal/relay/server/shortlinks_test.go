package server

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
)

const linkDomain = "https://mail.example.org"

func addressAt(t *testing.T, endpoints ...string) did.ID {
	t.Helper()
	key, err := ecdh.X25519().GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return did.PeerAddress(key.PublicKey(), ed25519.NewKeyFromSeed(key.Bytes()).Public().(ed25519.PublicKey), endpoints...)
}

// namedRelay starts a relay at linkDomain and an onion name, whose owner has the name ann. It returns the URLs of its port
// and of its listener for Tor.
func namedRelay(t *testing.T, ann did.ID, change func(*config.Config)) (own, tor string) {
	t.Helper()
	list := filepath.Join(t.TempDir(), "owners")
	if err := os.WriteFile(list, []byte(ann+" #/to/ann\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := memoryConfig(t)
	c.PublicURL, c.Mailboxes.File = linkDomain, list
	c.OnionName, c.Onion.Listen, c.Onion.Circuits = testOnion, "127.0.0.1:0", false
	change(&c)
	r := startWebhooks(t, c, func(a *Appliance) { tor = "http://" + a.listeners[len(a.listeners)-1].Addr().String() })
	t.Cleanup(r.stop)
	return r.url, tor
}

// visitLink returns the endpoint that the form at a link uses, or else the whole answer.
func visitLink(t *testing.T, method, link string, headers ...string) string {
	t.Helper()
	r, _ := http.NewRequest(method, link, nil)
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host, r.Close = r.Header.Get("Host"), true
	answer, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	var offer struct{ Endpoints []string }
	_, encoded, _ := strings.Cut(string(text), `data-offer="`)
	if decoded, _ := base64.StdEncoding.DecodeString(strings.Split(encoded, `"`)[0]); json.Unmarshal(decoded, &offer) == nil {
		called := slices.IndexFunc(offer.Endpoints, func(endpoint string) bool { return strings.Contains(endpoint, r.Host) })
		return offer.Endpoints[max(called, 0)]
	}
	answer.Header.Del("Date")
	return fmt.Sprintln(answer.StatusCode, answer.Header, string(text))
}

func TestAShortLinkWorksHoweverItIsTyped(t *testing.T) {
	for _, base := range []string{"/didcomm", "", "/to", "/to/Mail"} {
		ann := addressAt(t, linkDomain+base)
		own, _ := namedRelay(t, ann, func(c *config.Config) { c.BasePath = base })
		for _, path := range []string{"/to/ann", base + "/to/ann/", strings.ToUpper(base + "/to/ann"), "/to/Ann).", "/to/ann%E2%80%9D", "/to/ann?_oob=x"} {
			if got, head := visitLink(t, "GET", own+path), visitLink(t, "HEAD", own+path); got != linkDomain+base || !strings.HasPrefix(head, "200") {
				t.Errorf("with the base path %q, %s gets %.200s, and with HEAD %.20s", base, path, got, head)
			}
		}
		for path, want := range map[string]string{base + "/health": `"ready":true`, base: "for the whole link", "/": "for the whole link", base + "/to/": "leads to nobody"} {
			if got := visitLink(t, "GET", own+path, "Accept", "text/html"); !strings.Contains(got, want) {
				t.Errorf("%s gets %.500s, want %s", path, got, want)
			}
		}
	}
}

func TestWhereAShortLinkLeadsEachSide(t *testing.T) {
	const domain, persona, lan = linkDomain + "/didcomm", "https://Mail.example.org:443/didcomm/as/shop", "https://pi.local/didcomm"
	const onion, gateway = onionEndpoint, "http://" + testOnion + ":4222/didcomm"
	same := func(*config.Config) {}
	at := func(url string) func(*config.Config) { return func(c *config.Config) { c.PublicURL = url } }
	for _, tt := range []struct {
		name, inDID         string
		change              func(*config.Config)
		internet, home, tor string // the endpoint, or "" for the page of an unknown name
	}{
		{"a fallback with a persona", "https://first.example " + persona, same, persona, persona, persona},
		{"an onion", onion, same, "", "", onion},
		{"both", onion + " " + domain, same, domain, domain, onion},
		{"a hidden relay", onion, at(""), "", "", onion},
		{"the LAN of a hidden relay", lan, at(lan), "", "", ""},
		{"an onion at a gateway", gateway, func(c *config.Config) {
			c.PublicURL, c.Onion.Listen, c.Settings = gateway, "", []config.Setting{{Name: "ARCHON_GATEKEEPER_URL", From: config.FromEnvironment}}
		}, "", gateway, gateway},
		{"an onion URL without a gateway", gateway, at(gateway), "", "", gateway},
		{"plain HTTP", homeEndpoint, atHome, "", "", ""},
		{"another relay", "https://called.example/didcomm", same, "", "", ""},
		{"another port", linkDomain + ":8443/didcomm", same, "", "", ""},
		{"no form", domain, func(c *config.Config) { c.NoForm = true }, "", "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ann := addressAt(t, strings.Fields(tt.inDID)...)
			own, tor := namedRelay(t, ann, tt.change)
			unknown := visitLink(t, "GET", own+"/to/ben")
			if !strings.HasPrefix(unknown, "404") || !strings.Contains(unknown, "<h1>") {
				t.Errorf("an unknown name gets %.200s", unknown)
			}
			check := func(endpoint, relay string, headers ...string) {
				t.Helper()
				want := unknown
				if endpoint != "" {
					want = endpoint
				}
				if got := visitLink(t, "GET", relay+"/to/ann", headers...); got != want {
					t.Errorf("with %q: got %.100s, want %.100s", headers, got, want)
				}
			}
			check(tt.internet, own, "X-Forwarded-For", "203.0.113.9", "Host", testOnion)
			check(tt.home, own, "Host", "called.example")
			if tt.inDID == lan {
				check(lan, own, "Host", "pi.local")
			}
			check(tt.tor, tor, "Host", testOnion)
		})
	}
}

func TestOnlyAProxyGetsASecondShortLink(t *testing.T) {
	acme := config.HTTPS{Domains: []string{"mail.example.org", "old.example"}}
	for _, tt := range []struct {
		c           config.Config
		inDID, want string
	}{
		{config.Config{PublicURL: linkDomain, HTTPS: acme}, linkDomain, linkDomain + "/to/ann"},
		{config.Config{PublicURL: linkDomain, HTTPS: acme}, "https://old.example", "https://old.example/to/ann"},
		{config.Config{PublicURL: linkDomain, OnionName: testOnion}, "http://" + testOnion, "http://" + testOnion + "/to/ann"},
		{config.Config{PublicURL: linkDomain + "/a"}, linkDomain + "/a", linkDomain + "/a/to/ann " + linkDomain + "/a/didcomm/to/ann"},
		{config.Config{PublicURL: linkDomain + "/a"}, linkDomain + "/ab", ""},
	} {
		tt.c.BasePath = "/didcomm"
		links, err := ShortLinks(tt.c, addressAt(t, tt.inDID+"/didcomm"), "ann")
		if got := strings.Join(links, " "); got != tt.want || (err != nil) != (got == "") {
			t.Errorf("%s: got %q and %v, want %q", tt.inDID, got, err, tt.want)
		}
	}
}
