package invitation

import (
	"context"
	"crypto/ecdh"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"iter"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/storage"
)

const (
	here     = "https://mail.example.org/didcomm"
	fallback = "https://friend.example/didcomm"
	local    = "http://localhost:4236/didcomm"
)

func newAddress(t *testing.T, endpoints ...string) did.ID {
	t.Helper()
	agreement, err := ecdh.X25519().GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return did.PeerAddress(agreement.PublicKey(), ed25519.NewKeyFromSeed(agreement.Bytes()).Public().(ed25519.PublicKey), endpoints...)
}

func encode(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }

func queryOf(from did.ID) string { return "_oob=" + encode(`{"from":"`+string(from)+`"}`) }

// visit opens a link as a proxy on the same machine does. The offer is zero if the page has no form.
func visit(t *testing.T, f Form, query string) (page *httptest.ResponseRecorder, o offer) {
	t.Helper()
	page, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, local+"?"+query, nil)
	r.RemoteAddr = "127.0.0.1:50000"
	f.Lifetime = func(did.ID) time.Duration { return time.Hour }
	if f.Policies == nil {
		f.Policies = policies(nil)
	}
	if err := f.Serve(page, r); err != nil {
		t.Fatal(err)
	}
	if found := regexp.MustCompile(`data-offer="([^"]*)"`).FindStringSubmatch(page.Body.String()); found != nil {
		if err := json.NewDecoder(base64.NewDecoder(base64.StdEncoding, strings.NewReader(found[1]))).Decode(&o); err != nil {
			t.Fatal(err)
		}
	}
	return page, o
}

// policies returns a store that has these documents for each owner, and then fails with err unless that is nil.
func policies(err error, documents ...string) func(context.Context, did.ID) iter.Seq2[storage.PolicyRecord, error] {
	return func(context.Context, did.ID) iter.Seq2[storage.PolicyRecord, error] {
		return func(yield func(storage.PolicyRecord, error) bool) {
			for _, document := range documents {
				if !yield(storage.PolicyRecord{Revision: 1, Document: []byte(document)}, nil) {
					return
				}
			}
			if err != nil {
				yield(storage.PolicyRecord{}, err)
			}
		}
	}
}

func TestPoliciesDecideTheRoom(t *testing.T) {
	rule := func(more string) string {
		return `{"policy":{"scope":{"type":"DID","did":"did:example:a"},"operator_did":"did:example:a","revision":1,"ruleset":[` +
			`{"id":"r","priority":0,"conditions":[{"type":"TagEquals","tag":"x"}],"action":{"type":"BaseDidDelivery/v1"}` + more + `}]}}`
	}
	for _, tt := range []struct {
		name      string
		documents []string
		err       error
		want      int64
	}{
		{"no policy", nil, nil, 1000},
		{"a cleared policy", []string{""}, nil, 1000},
		{"after policy none", []string{"{}"}, nil, 1000},
		{"a policy", []string{rule("")}, nil, 500},
		{"policies for the owner and a persona", []string{rule(""), rule("")}, nil, 500},
		{"only a limit of copies", []string{`{"constraints":{"max_replicas":2}}`}, nil, 1000},
		{"a damaged policy", []string{`"damaged"`}, nil, 1000},
		{"a limit of envelopes", []string{`{"constraints":{"max_http_envelope_bytes":4000000}}`}, nil, 0},
		{"a limit of messages", []string{`{"constraints":{"max_unchunked_message_bytes":4000000}}`}, nil, 0},
		{"a lifetime for a persona", []string{"", `{"constraints":{"requested_cache_seconds":60}}`}, nil, 0},
		{"a lifetime in a rule", []string{rule(`,"constraint_overrides":{"requested_cache_seconds":60}`)}, nil, 0},
		{"a store that is away", nil, storage.ErrUnavailable, 0},
	} {
		_, got := visit(t, Form{Room: 1000, Policies: policies(tt.err, tt.documents...)}, queryOf(newAddress(t, local)))
		if got.Room != tt.want || got.Lifetime != 3600 {
			t.Errorf("%s: the offer has the room %d for %v seconds, want %d for 3600", tt.name, got.Room, got.Lifetime, tt.want)
		}
	}
}

// Released wallets read these members, as docs/clients/parts.md says, and at most the first MiB of the page.
func TestTheOfferIsFrozen(t *testing.T) {
	page, _ := visit(t, Form{UploadLimit: 2000, Room: 1000}, queryOf(newAddress(t, local)))
	start := page.Body.String()[:min(page.Body.Len(), 1<<20)]
	found := regexp.MustCompile(`data-offer="([A-Za-z0-9+/=]+)"`).FindStringSubmatch(start)
	if found == nil || !strings.HasPrefix(page.Header().Get("Content-Type"), "text/html") {
		t.Fatalf("got a page of the type %q without an offer", page.Header().Get("Content-Type"))
	}
	text, _ := base64.StdEncoding.DecodeString(found[1])
	for _, member := range []string{`"kid":"did:`, `"uploadLimit":2000,`, `"room":1000,`, `"lifetime":3600,`, `"rawParts":false,`, `"encodings":["x-unbase64","gzip"]`} {
		if !strings.Contains(string(text), member) {
			t.Errorf("the offer is %s, want %s", text, member)
		}
	}
}

func TestWhoGetsAForm(t *testing.T) {
	owner, archon := newAddress(t, here, fallback), did.ID("did:cid:bagaaiera"+strings.Repeat("a", 52))
	mediated := newAddress(t) + did.ID(".S"+encode(`{"t":"dm","s":{"uri":"`+here+`","r":["did:example:mediator#key"]}}`))
	list, err := owners.Parse([]byte("*\n" + owner + "\n" + archon + "\n" + mediated))
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name   string
		owners Owners
		from   did.ID
		reason reason
		at     []string
	}{
		{"a listed owner", list, owner, needsScript, []string{here, fallback}},
		{"a stranger whom * admits", list, newAddress(t, here), notOffered, nil},
		{"anybody without a list", nil, owner, notOffered, nil},
		{"a stranger at loopback and here", list, newAddress(t, here, local), needsScript, []string{local}},
		{"loopback without a list", nil, newAddress(t, "http://[::1]:1", "http://127.0.0.1"), needsScript, []string{"http://[::1]:1", "http://127.0.0.1"}},
		{"a stranger in the local network", nil, newAddress(t, "https://192.168.1.2", "https://pi.local"), notOffered, nil},
		{"hosts that only look like loopback", nil, newAddress(t, "https://localhost.example.org", "https://localhost@mail.example.org",
			`https://mail.example.org\@localhost/../didcomm`, `https://mail.example.org\.localhost/../didcomm`), notOffered, nil},
		{"an owner behind a mediator", list, mediated, notOffered, nil},
		{"an owner whose key is elsewhere", list, archon, needsWallet, nil},
		{"a key of another curve", list, "did:key:zQ3shokFTS3brHcDQrn82RUDfCZESWL1ZdCEJwekUDPQiYBme", needsWallet, nil},
		{"a damaged address", list, owner[:30], damaged, nil},
	} {
		page, got := visit(t, Form{Owners: tt.owners}, queryOf(tt.from))
		if !slices.Equal(got.Endpoints, tt.at) || strings.Contains(page.Body.String(), "<form") != (tt.at != nil) {
			t.Errorf("%s: got a form at %q, want one at %q", tt.name, got.Endpoints, tt.at)
		}
		for _, want := range []string{string(tt.reason), "what a form needs", "holdmail contact add"} {
			if !strings.Contains(page.Body.String(), want) {
				t.Errorf("%s: the page lacks %q", tt.name, want)
			}
		}
	}
}

func TestALinkSurvivesChatsAndOtherWallets(t *testing.T) {
	ann := newAddress(t, local)
	link, padded := queryOf(ann), base64.StdEncoding.EncodeToString([]byte(`{"from":"`+ann+`","body":{"goal":"???>>>"}}`))
	for query, want := range map[string]did.ID{
		"ref=chat&" + link + "&fbclid=1": ann, link + ").": ann, link + "%20": ann, link + "%3D": ann,
		"_oob=" + padded: ann, "_oob=" + url.QueryEscape(padded): ann, link + "&" + queryOf(newAddress(t, local)): ann,
		link[:100]: "", "_oob=": "", "_oob=%zz": "", "_oob=" + encode("null"): "", "not" + link: "",
	} {
		if page, got := visit(t, Form{}, query); got.To != want || strings.Contains(page.Body.String(), string(damaged)) != (want == "") {
			t.Errorf("%s: got a form for %q, want %q", query, got.To, want)
		}
	}
}

func TestThePageHasNoTextFromTheLink(t *testing.T) {
	from := newAddress(t, local+`/"></section>YourBank{{reason}}`)
	page, got := visit(t, Form{}, "_oob="+encode(`{"from":"`+string(from)+`","body":{"goal":"YourBank"}}`)+"&title=YourBank")
	if found := regexp.MustCompile(`YourBank|did:peer|\{\{\w+\}\}`).FindString(page.Body.String()); found != "" || got.To != from {
		t.Errorf("the form for %q contains %q", got.To, found)
	}
}

func TestThePageIsIsolated(t *testing.T) {
	page, _ := visit(t, Form{}, queryOf(newAddress(t, local)))
	for name, want := range map[string]string{
		"Content-Security-Policy": `default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; ` +
			`script-src 'sha256-\S+'; style-src 'sha256-\S+'`,
		"Cross-Origin-Opener-Policy": "same-origin",
		"Cache-Control":              "no-store, no-transform",
	} {
		if got := page.Header().Get(name); !regexp.MustCompile("^" + want + "$").MatchString(got) {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if strings.Contains(formHTML, " name=") {
		t.Error("a field has a name, so a browser could submit it as plain text")
	}
}

func TestAShortLinkHasTheFormForEachDomainOfItsRelay(t *testing.T) {
	const earlier = "https://old.example/didcomm"
	ann := newAddress(t, fallback, earlier, here)
	links := ShortLinks{
		Form:     Form{Owners: owners.New([]did.ID{ann}), Lifetime: func(did.ID) time.Duration { return time.Hour }, Policies: noPolicies},
		BasePath: "/didcomm", Roots: []string{"https://mail.example.org", "https://old.example"}, Owner: func(string) did.ID { return ann },
	}
	page := httptest.NewRecorder()
	if err := links.Serve(page, httptest.NewRequest(http.MethodGet, "https://friend.example/to/Ann", nil)); err != nil {
		t.Fatal(err)
	}
	_, encoded, _ := strings.Cut(page.Body.String(), `data-offer="`)
	var got offer
	err := json.NewDecoder(base64.NewDecoder(base64.StdEncoding, strings.NewReader(strings.Split(encoded, `"`)[0]))).Decode(&got)
	if err != nil || got.ShortLink != here+"/to/ann" || !slices.Equal(got.Endpoints, []string{here, earlier}) {
		t.Errorf("the offer is %+v, %v; want the link at the main domain, and the endpoints of both", got, err)
	}
}

func noPolicies(context.Context, did.ID) iter.Seq2[storage.PolicyRecord, error] {
	return func(func(storage.PolicyRecord, error) bool) {}
}
