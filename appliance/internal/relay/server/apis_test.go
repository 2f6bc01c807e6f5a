package server

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/mr-tron/base58"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	homeURL       = "http://192.168.1.5:4236"
	homeEndpoint  = homeURL + "/didcomm"
	onionEndpoint = "http://" + testOnion + "/didcomm"
)

// onionRelay starts a relay with an onion name, OpenPayload and a hook. It returns the relay at its plain port and at its
// listener for Tor.
func onionRelay(t *testing.T, change func(*config.Config)) (own, tor webhookRelay, a *Appliance) {
	t.Helper()
	c := memoryConfig(t)
	c.OnionName, c.Onion.Listen, c.Onion.Circuits, c.OpenPayload.On = testOnion, "127.0.0.1:0", false, true
	change(&c)
	own = startWebhooks(t, c, func(opened *Appliance) { a = opened })
	t.Cleanup(own.stop)
	tor = own
	tor.url = "http://" + a.listeners[1].Addr().String()
	return own, tor, a
}

func atHome(c *config.Config) { c.PublicURL = homeURL }

// calledAt returns the relay for a client that has another URL for it.
func (r webhookRelay) calledAt(url string) webhookRelay {
	address := strings.TrimPrefix(r.url, "http://")
	r.url, r.client = url, &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}}}
	return r
}

func TestAForwardedPortShowsNoNameOfARelayThatHides(t *testing.T) {
	for name, change := range map[string]func(*config.Config){
		"an onion name":       func(*config.Config) {},
		"an onion URL":        func(c *config.Config) { c.OnionName, c.PublicURL = "", "http://"+testOnion },
		"a local URL as well": atHome,
	} {
		t.Run(name, func(t *testing.T) {
			own, tor, a := onionRelay(t, change)
			owner, _ := identity.New()
			id := string(owner.DID())
			onionDID, _ := services.NameOf(onionEndpoint)
			rules := simple.Delivery{Archive: true}.Rules()
			rules[0].Action.Steps[0].Targets[0] = policy.Target{ServiceDID: string(onionDID), ServiceID: string(onionDID) + "#archive", Weight: 1}
			p := &policy.Policy{Scope: policy.Scope{Type: policy.DIDScope, DID: id}, Operator: id, Rules: rules}
			if err := clientFor(t, tor, onionEndpoint).SetPolicy(t.Context(), owner, "", client.PolicyRecord{Policy: p, Revision: 1}); err != nil {
				t.Fatal(err)
			}
			cached := registerAt(tor, "http://"+testOnion)
			calls := [][3]string{{"GET", "/resolve/" + cached}, {"POST", "/relay", parcelFor(cached)}, {"GET", "/api/v1/challenge?did=" + id}}
			for _, table := range a.apis(newAdmission(a.config, nil))("", nil) {
				for _, route := range table.Routes {
					calls = append(calls, [3]string{route.Method, route.Path})
				}
			}
			for _, r := range []webhookRelay{own, own.calledAt("http://vps.example.org")} {
				for _, call := range calls {
					if got := r.ask(call[0], call[1], call[2]); strings.Contains(got, testOnion) || strings.Contains(got, homeURL) || strings.Contains(got, string(onionDID)) {
						t.Errorf("%s %s%s = %s, want no name", call[0], r.url, call[1], got)
					}
				}
			}
			got, err := clientFor(t, own, policy.Here).Policy(t.Context(), owner.DID(), "", owner)
			if err != nil || got.Policy.Rules[0].Action.Steps[0].Targets[0].ServiceID != policy.Here+"#archive" {
				t.Errorf("the policy at the local URL = %+v, %v; want the target %s", got.Policy, err, policy.Here)
			}
			if got := tor.ask("GET", "/api/v1/didcomm-endpoint", ""); !strings.Contains(got, onionEndpoint) {
				t.Errorf("the endpoint through Tor = %s, want %s", got, onionEndpoint)
			}
		})
	}
}

// ask returns the body of an answer. The request has a JSON body and the token of the home computer.
func (r webhookRelay) ask(method, path, text string, headers ...string) string {
	r.t.Helper()
	headers = append(headers, "Authorization", "Bearer "+r.key.Token(), "Content-Type", "application/json")
	return body(r.call(method, path, text, headers...), nil)
}

func TestTheInternetReachesOnlyHealthAndWebhooksOfAPrivateOnion(t *testing.T) {
	proxied := []string{"X-Forwarded-For", "203.0.113.9"}
	r, _, a := onionRelay(t, func(c *config.Config) { c.PublicURL = "http://" + testOnion })
	answered := map[string]bool{"GET /": true, "GET /health": true, "GET /api/v1/capabilities": true}
	for _, table := range a.apis(newAdmission(a.config, nil))("", nil) {
		for _, route := range table.Routes {
			if route.Method == http.MethodHead {
				continue
			}
			got := r.ask(route.Method, route.Path, "", proxied...)
			if call := route.Method + " " + route.Path; strings.Contains(got, "HOLDMAIL_HIDE_IP=off") == answered[call] {
				t.Errorf("%s = %s, want a refusal: %t", call, got, !answered[call])
			}
		}
	}
	if got := r.send("sms", proxied...); got.StatusCode/100 != 2 {
		t.Errorf("a webhook gets %s, want success", got.Status)
	}
	if got := r.ask("GET", "/relay/v1/status", "", proxied...); !strings.Contains(got, `"depth":1`) || strings.Contains(got, testOnion) {
		t.Errorf("status = %s, want one delivery, and no onion name", got)
	}
}

func TestTheStatusSaysWhichRefusalsTheHidingHasCaused(t *testing.T) {
	closed := porttest.Closed(t)
	for _, tt := range []struct {
		name, method, path, body string
		headers                  []string
		want                     status.Hiding
	}{
		{"the Internet", "GET", "/api/v1/didcomm-endpoint", "", []string{"X-Forwarded-For", "203.0.113.9"}, status.HidingForbids},
		{"a TXT record", "POST", "/personas/example.org/dns-challenges", `{"operator_did":"did:openpayload:NYQUUvnBTReX2kV2Fccqo9","action":"register_persona"}`, nil, status.HidingForbids},
		{"the node", "GET", "/api/v1/registries", "", nil, status.HidingUsesTor},
		{"a page at home", "GET", "/api/v1/didcomm-endpoint", "", []string{"Origin", "https://news.example"}, ""},
		{"another cause", "POST", "/api/v1/messages", "junk", nil, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, _, a := onionRelay(t, func(c *config.Config) { c.TorProxy, c.NodeURL = closed, "https://node.invalid" })
			r.ask(tt.method, tt.path, tt.body, tt.headers...)
			if got := a.counters.refusals.LastHour(); len(got) != 1 || got[0].Hiding != tt.want {
				t.Errorf("refusals = %+v, want one with Hiding %q", got, tt.want)
			}
		})
	}
}

func TestABrowserAtHomeIsNotToldToEndTheHiding(t *testing.T) {
	r, _, _ := onionRelay(t, func(*config.Config) {})
	const path, origin = "/api/v1/didcomm-endpoint", "https://news.example"
	got := r.ask("GET", path, "", "Origin", origin)
	if !strings.Contains(got, "by its IP address") || strings.Contains(got, "HOLDMAIL_") || strings.Contains(got, testOnion) {
		t.Errorf("a page at home gets %s, want another way to call the relay, and neither a setting nor the onion name", got)
	}
	if got := r.ask("GET", path, "", "Origin", origin, "X-Forwarded-For", "203.0.113.9"); !strings.Contains(got, "HOLDMAIL_PUBLIC_URL") {
		t.Errorf("a page on the Internet gets %s, want the setting for a public address", got)
	}
}

func TestTheInternetGetsOnePageForAllLinksOfAPrivateOnion(t *testing.T) {
	owner, err := identity.NewAddress(onionEndpoint)
	if err != nil {
		t.Fatal(err)
	}
	link := "/didcomm?_oob=" + base64.RawURLEncoding.EncodeToString([]byte(`{"from":"`+owner.DID()+`"}`))
	pages, refusals := map[string]bool{}, map[string]bool{}
	for _, off := range []bool{false, true} {
		own, tor, _ := onionRelay(t, func(c *config.Config) { c.Mailboxes.Owners, c.NoForm = []did.ID{owner.DID()}, off })
		if hasForm := strings.Contains(tor.ask("GET", link, "", "Accept", "text/html"), "<form"); hasForm == off {
			t.Errorf("with NoForm %t, Tor gets a form: %t", off, hasForm)
		}
		if hasOffer := strings.Contains(tor.ask("GET", link, "", "Accept", "application/json"), `"uploadLimit"`); hasOffer == off {
			t.Errorf("with NoForm %t, Tor gets an offer: %t", off, hasOffer)
		}
		for _, path := range []string{link, "/didcomm?_oob=damaged"} {
			pages[own.ask("GET", path, "", "Accept", "text/html", "X-Forwarded-For", "203.0.113.9")] = true
			refusals[own.ask("GET", path, "", "Accept", "application/json", "X-Forwarded-For", "203.0.113.9")] = true
		}
	}
	if len(pages) != 1 || len(refusals) != 1 {
		t.Errorf("the Internet gets %d different pages and %d different answers in JSON, want one of each", len(pages), len(refusals))
	}
}

func TestTheLookupOfAPeer2RevealsNothingOfAPrivateOnion(t *testing.T) {
	own, tor, _ := onionRelay(t, func(c *config.Config) { c.PublicURL, c.NodeURL = homeURL, "http://node.invalid" })
	id, _ := services.NameOf(homeURL + "/didcomm")
	path := "/api/v1/did/" + string(id)
	if got := own.ask("GET", path, "", "X-Forwarded-For", "203.0.113.9"); !strings.Contains(got, "HOLDMAIL_HIDE_IP=off") {
		t.Errorf("the Internet gets %s, want a refusal", got)
	}
	// Another name in the answer would confirm a guess at the relay's own address.
	if got := tor.ask("GET", path, ""); !strings.Contains(got, homeURL) || strings.Contains(got, testOnion) {
		t.Errorf("Tor gets %s, want only what the DID contains", got)
	}
}

func TestWithoutTheRuleAllClientsGetOneEndpoint(t *testing.T) {
	for want, change := range map[string]func(*config.Config){
		onionEndpoint:                   func(c *config.Config) { c.ShowIP = true },
		homeEndpoint:                    func(c *config.Config) { c.PublicURL, c.ShowIP = homeURL, true },
		"https://relay.example/didcomm": func(c *config.Config) { c.PublicURL = "https://relay.example" },
	} {
		own, tor, _ := onionRelay(t, change)
		for _, r := range []webhookRelay{own, tor} {
			if got := r.ask("GET", "/api/v1/didcomm-endpoint", "", "X-Forwarded-For", "203.0.113.9"); !strings.Contains(got, want) {
				t.Errorf("endpoint = %s, want %s", got, want)
			}
		}
	}
}

func TestTorAndTheLocalNetworkEachGetTheirName(t *testing.T) {
	own, tor, a := onionRelay(t, atHome)
	own = own.calledAt(homeURL)
	cached, astray := registerAt(own, homeURL), registerAt(own, "http://10.9.9.9")
	for _, call := range []struct{ method, path, body string }{
		{"GET", "/api/v1/didcomm-endpoint", ""},
		{"GET", "/api/v1/challenge?did=did:cid:ann", ""},
		{"GET", "/did.json", ""},
		{"GET", "/resolve/" + cached, ""},
		{"POST", "/relay", parcelFor(cached)},
		{"POST", "/relay", parcelFor(astray)},
	} {
		if got := own.ask(call.method, call.path, call.body); !strings.Contains(got, homeURL) || strings.Contains(got, testOnion) {
			t.Errorf("%s on the local network = %s, want only %s", call.path, got, homeURL)
		}
		if got := tor.ask(call.method, call.path, call.body); !strings.Contains(got, testOnion) || strings.Contains(got, homeURL) {
			t.Errorf("%s through Tor = %s, want only the onion name", call.path, got)
		}
	}
	if got := tor.ask("GET", "/relay/v1/status", ""); strings.Contains(got, homeURL) {
		t.Errorf("the status of webhooks through Tor = %s, want no public URL", got)
	}
	if got, want := alertOptions(a.config).Name, "holdmail relay "+testOnion; got != want {
		t.Errorf("the name in alerts = %q, want %q", got, want)
	}
	var code string
	a.notifications.Clients.Send = func(_, text string) bool { code = text; return true }
	if _, err := a.notifications.Clients.Set(t.Context(), "did:cid:ann", "https://push.example/a", "", source.Source{}); err != nil || !strings.Contains(code, onionEndpoint) {
		t.Errorf("the text with a code = %q, %v; want it to name %s", code, err, onionEndpoint)
	}
}

// registerAt registers an OpenPayload DID with a cache at url.
func registerAt(r webhookRelay, url string) (id string) {
	r.t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	id, key := "did:openpayload:"+base58.Encode(append([]byte{0xff}, public[:15]...)), "z"+base58.Encode(public)
	var prepared struct {
		Request map[string]any
		Payload string `json:"payload_to_sign"`
	}
	answer := r.ask("POST", "/register-did/prepare", fmt.Sprintf(`{"did":%[1]q,"root_pubkey":%[2]q,"did_document":{"id":%[1]q,
		"verificationMethod":[{"id":"%[1]s#root","type":"Ed25519VerificationKey2020","controller":%[1]q,"publicKeyMultibase":%[2]q}],
		"service":[{"id":"%[1]s#cache","type":"OpenPayloadCacheService","serviceEndpoint":[%[3]q],"authorization":["%[1]s#root"]}]}}`, id, key, url))
	if err := json.Unmarshal([]byte(answer), &prepared); err != nil || prepared.Request == nil {
		r.t.Fatalf("preparing a registration: %s, %v", answer, err)
	}
	signed, _ := hex.DecodeString(strings.TrimPrefix(prepared.Payload, "0x"))
	prepared.Request["signature"] = base64.StdEncoding.EncodeToString(ed25519.Sign(private, signed))
	r.ask("POST", "/register-did", marshal(r.t, prepared.Request))
	return id
}

func parcelFor(id string) string {
	return `{"message_id":"a06f626e-ce67-445d-92ba-e55a03786b1f","to":"` + id + `","payload":{"profile":"openpayload:plaintext-cbor:v1","cbor_b64":"oA=="}}`
}

func TestBothDIDsMeanThisRelayAndEachSideSeesOne(t *testing.T) {
	own, tor, _ := onionRelay(t, atHome)
	own = own.calledAt(homeURL)
	homeDID, _ := services.NameOf(homeEndpoint)
	onionDID, _ := services.NameOf(onionEndpoint)
	atOwn, throughTor := clientFor(t, own, homeEndpoint), clientFor(t, tor, onionEndpoint)
	for _, setter := range []*client.Client{atOwn, throughTor} {
		for _, name := range []string{string(homeDID), string(onionDID)} {
			owner, _ := identity.New()
			rules := simple.Delivery{Archive: true}.Rules()
			rules[0].Action.Steps[0].Targets[0] = policy.Target{ServiceDID: name, ServiceID: name + "#archive", Weight: 1}
			id := string(owner.DID())
			p := &policy.Policy{Scope: policy.Scope{Type: policy.DIDScope, DID: id}, Operator: id, Rules: rules}
			if err := setter.SetPolicy(t.Context(), owner, "", client.PolicyRecord{Policy: p, Revision: 1}); err != nil {
				t.Fatal(err)
			}
			for reader, want := range map[*client.Client]string{atOwn: string(homeDID), throughTor: string(onionDID)} {
				got, err := reader.Policy(t.Context(), owner.DID(), "", owner)
				if err != nil || got.Policy.Rules[0].Action.Steps[0].Targets[0].ServiceID != want+"#archive" {
					t.Errorf("the policy at %s = %+v, %v; want the target %s", reader.Audience, got.Policy, err, want)
				}
			}
		}
	}
}

func TestEachSideAcceptsOnlyProofsForItsName(t *testing.T) {
	own, tor, _ := onionRelay(t, atHome)
	own = own.calledAt(homeURL)
	owner, _ := identity.New()
	for name, r := range map[string]webhookRelay{homeEndpoint: own, onionEndpoint: tor} {
		for _, audience := range []string{homeEndpoint, onionEndpoint, "https://other.example/didcomm", policy.Here} {
			relay := clientFor(t, r, name)
			proof, err := relay.Prove(t.Context(), owner)
			if err != nil {
				t.Fatal(err)
			}
			proof.Audience, proof.Signature = audience, owner.Sign("holdmail pickup\n"+audience+"\n"+proof.Challenge)
			_, err = relay.FetchWith(t.Context(), proof)
			if refused, ok := errors.AsType[*client.Error](err); audience == name && err != nil || audience != name && (!ok || refused.Status != http.StatusUnauthorized) {
				t.Errorf("a proof for %s at %s: %v", audience, name, err)
			}
		}
	}
}

func clientFor(t *testing.T, r webhookRelay, audience string) *client.Client {
	t.Helper()
	relay, err := client.New(r.url)
	if err != nil {
		t.Fatal(err)
	}
	relay.Audience, relay.HTTP = audience, r.client
	return relay
}
