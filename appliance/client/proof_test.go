package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/didcomm"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/storage"
)

const good = "https://good.example/didcomm" // a relay's name

// newVerifier returns the verifier of a relay whose public endpoint is audience.
func newVerifier(audience string) *auth.Verifier {
	return &auth.Verifier{Challenges: &relay{live: map[string]bool{}}, Resolver: resolve.Key{}, Audience: audience}
}

func bound(t testing.TB, g *auth.Verifier, to did.ID) string {
	t.Helper()
	text, err := g.BoundChallenge(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// answers is a relay that answers every call with the same challenge.
type answers struct {
	challenge, audience string
	asked               []string // paths and queries
}

func (a *answers) RoundTrip(r *http.Request) (*http.Response, error) {
	a.asked = append(a.asked, r.URL.RequestURI())
	b, err := json.Marshal(map[string]string{"challenge": a.challenge, "audience": a.audience})
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(string(b)))}, err
}

// callsOf returns a client that calls a.
func callsOf(t testing.TB, base string, a *answers) *client.Client {
	t.Helper()
	c := newClient(t, base)
	c.HTTP.Transport = a
	return c
}

func TestProveSignsOnlyChallenges(t *testing.T) {
	who := newIdentity(t)
	forGood := bound(t, newVerifier(good), who.DID())
	c43 := strings.Repeat("c", 43)
	for _, tt := range []struct{ name, text string }{
		{"a proof for another relay", "holdmail pickup\n" + good + "\n" + forGood},
		{"a short one", c43[1:]},
		{"a long one", c43 + "c"},
		{"between the two", strings.Repeat("c", 64)},
		{"a short bound one", forGood[1:]},
		{"a long bound one", forGood + "c"},
		{"a line feed at the end", c43[1:] + "\n"},
		{"a line feed behind it", c43 + "\n"},
		{"another alphabet", c43[2:] + "+/"},
		{"padding", c43[1:] + "="},
		{"letters of two bytes", strings.Repeat("é", 43)},
	} {
		for _, audience := range []string{"", good} {
			t.Run(tt.name+audience, func(t *testing.T) {
				a := &answers{challenge: tt.text, audience: audience}
				c := callsOf(t, good, a)
				if p, err := c.Prove(t.Context(), who); !errors.Is(err, client.ErrNotChallenge) || p != (client.Proof{}) {
					t.Errorf("Prove = %+v, %v; want ErrNotChallenge", p, err)
				}
				if _, err := c.Fetch(t.Context(), who); !errors.Is(err, client.ErrNotChallenge) {
					t.Errorf("Fetch: %v, want ErrNotChallenge", err)
				}
				if _, err := c.Remove(t.Context(), who, nil); !errors.Is(err, client.ErrNotChallenge) {
					t.Errorf("Remove: %v, want ErrNotChallenge", err)
				}
				for _, path := range a.asked {
					if !strings.HasPrefix(path, "/didcomm/api/v1/challenge?did=did%3Akey%3A") {
						t.Errorf("called %s, want no call but for a challenge for the DID", path)
					}
				}
			})
		}
	}
}

// A hostile relay passes on the challenge of another relay.
func TestProofIsValidForOneRelay(t *testing.T) {
	who, verifier := newIdentity(t), newVerifier(good)
	c := callsOf(t, "https://hostile.example", &answers{challenge: bound(t, verifier, who.DID()), audience: "https://hostile.example/didcomm"})
	p, err := c.Prove(t.Context(), who)
	if err != nil || p.Audience != "https://hostile.example/didcomm" {
		t.Fatalf("Prove = %+v, %v; want a proof for the relay that was called", p, err)
	}
	for _, audience := range []string{"", good, p.Audience} {
		verifier.Challenges.(*relay).live[p.Challenge] = true
		redeemed, err := verifier.Redeem(t.Context(), auth.Proof{DID: p.DID, Challenge: p.Challenge, Signature: p.Signature, Audience: audience})
		if err != nil {
			t.Fatal(err)
		}
		if id, err := verifier.Verify(t.Context(), redeemed); err == nil {
			t.Errorf("with the audience %q the other relay took it as %s", audience, id)
		}
	}
}

func TestAudienceOfAProof(t *testing.T) {
	for _, tt := range []struct {
		base, audience string
		named          bool // the proof is for the audience, else a plain one
	}{
		{good, good, true},
		{"https://good.example", good, true},
		{"https://GOOD.example:443/", good, true},
		{"http://good.example", "http://good.example:80/other", true},
		{"http://[::1]:4236/didcomm", "http://[::1]:4236", true},
		{good, "", false},
		{good, "https://other.example/didcomm", false},
		{good, "https://good.example.other.example/didcomm", false},
		{good, "https://good.example@other.example/didcomm", false},
		{good, "https://good.example:8443/didcomm", false},
		{"http://good.example", good, false},
		{"http://good.example:443", good, false},
		{good, "good.example", false},
		{good, "https:///didcomm", false},
		{good, "https://good.example/didcomm\nhttps://other.example", false},
	} {
		t.Run(tt.base+" "+tt.audience, func(t *testing.T) {
			who, want := newIdentity(t), ""
			if tt.named {
				want = tt.audience
			}
			verifier := newVerifier(want)
			p, err := callsOf(t, tt.base, &answers{challenge: bound(t, verifier, who.DID()), audience: tt.audience}).Prove(t.Context(), who)
			if err != nil || p.Audience != want {
				t.Fatalf("Prove = %+v, %v; want the audience %q", p, err, want)
			}
			redeemed, err := verifier.Redeem(t.Context(), auth.Proof(p))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := verifier.Verify(t.Context(), redeemed); err != nil {
				t.Errorf("the relay's verifier: %v", err)
			}
		})
	}
}

func TestProveFailsForAnotherAudience(t *testing.T) {
	challenge := strings.Repeat("c", 43)
	for _, tt := range []struct{ name, audience, says string }{
		{"a plain relay", "", "names itself \"\""},
		{"another relay", "https://other.example/didcomm", `"https://other.example/didcomm"`},
		{"the relay that is called", "https://called.example/didcomm", `"https://called.example/didcomm"`},
		{"nearly the one", good + "/", good + `/"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a := &answers{challenge: challenge, audience: tt.audience}
			c := callsOf(t, "https://called.example/didcomm", a)
			c.Audience = good
			p, err := c.Prove(t.Context(), newIdentity(t))
			if !errors.Is(err, client.ErrAudience) || !strings.Contains(err.Error(), tt.says) || p != (client.Proof{}) {
				t.Errorf("Prove = %+v, %v; want ErrAudience that says %s", p, err, tt.says)
			}
			if _, err := c.Fetch(t.Context(), newIdentity(t)); !errors.Is(err, client.ErrAudience) || len(a.asked) != 2 {
				t.Errorf("Fetch: %v after %q, want ErrAudience after asking for a challenge", err, a.asked)
			}
		})
	}
	t.Run("the one, by another address", func(t *testing.T) {
		c := callsOf(t, "http://localhost:4236", &answers{challenge: challenge, audience: good})
		c.Audience = good
		if p, err := c.Prove(t.Context(), newIdentity(t)); err != nil || p.Audience != good {
			t.Errorf("Prove = %+v, %v; want a proof for %s", p, err, good)
		}
	})
}

// emptyMailbox is a store in which every mailbox is empty.
type emptyMailbox struct{ didcomm.Mailbox }

func (emptyMailbox) Fetch(context.Context, did.ID, string) iter.Seq2[storage.Message, error] {
	return func(func(storage.Message, error) bool) {}
}

func (emptyMailbox) Remove(context.Context, did.ID, []string) (int, error) { return 0, nil }

func TestRelayAcceptsProofWithItsAudience(t *testing.T) {
	var audiences []string
	mux := http.NewServeMux()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			var p client.Proof
			body, err := io.ReadAll(r.Body)
			if err != nil || json.Unmarshal(body, &p) != nil {
				t.Errorf("the call is %q, %v", body, err)
			}
			audiences = append(audiences, p.Audience)
			r.Body = io.NopCloser(strings.NewReader(string(body)))
		}
		mux.ServeHTTP(w, r)
	}))
	defer server.Close()
	d := &didcomm.API{Mailbox: emptyMailbox{}, Verifier: newVerifier(server.URL), Endpoint: server.URL}
	chargeNothing := func(_ ratelimit.Class, h api.Handler) api.Handler { return h }
	mux.Handle("/", api.Router("", api.NewLog(slog.New(slog.DiscardHandler)), chargeNothing, api.Table{Routes: d.Routes(), Rules: d.Rules()}))

	who := newIdentity(t)
	c := newClient(t, server.URL)
	if _, err := c.Fetch(t.Context(), who); err != nil {
		t.Errorf("Fetch: %v", err)
	}
	if _, err := c.Remove(t.Context(), who, nil); err != nil {
		t.Errorf("Remove: %v", err)
	}
	if len(audiences) != 2 || audiences[0] != server.URL || audiences[1] != server.URL {
		t.Errorf("proofs for %q, want two for %s", audiences, server.URL)
	}
}

func TestNamedOnlyMakesNoPlainProof(t *testing.T) {
	who := newIdentity(t)
	for audience, named := range map[string]bool{good: true, "": false, "https://other.example/didcomm": false} {
		c := callsOf(t, good, &answers{challenge: strings.Repeat("c", 43), audience: audience})
		c.NamedOnly = true
		p, err := c.Prove(t.Context(), who)
		if named && (err != nil || p.Audience != good) || !named && (!errors.Is(err, client.ErrAudience) || p != (client.Proof{})) {
			t.Errorf("a relay named %q: Prove = %+v, %v; want a proof: %v", audience, p, err, named)
		}
	}
}

func TestProofForARelayWithoutAName(t *testing.T) {
	who := newIdentity(t)
	for _, name := range []string{"", good} {
		c := callsOf(t, "http://localhost:4236", &answers{challenge: strings.Repeat("c", 43), audience: name})
		c.Audience = policy.Here
		if p, err := c.Prove(t.Context(), who); name == "" && (err != nil || p.Audience != policy.Here) || name != "" && !errors.Is(err, client.ErrAudience) {
			t.Errorf("a relay named %q: Prove = %+v, %v", name, p, err)
		}
	}
}
