package server

import (
	"encoding/base64"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
)

func TestAnInvitationLinkAnswersInJSON(t *testing.T) {
	const json, page, either = "application/json", "text/html", "application/json, text/html;q=0.9"
	ann, stranger := addressAt(t, linkDomain+"/didcomm"), addressAt(t, linkDomain+"/didcomm")
	own, _ := namedRelay(t, ann, func(*config.Config) {})
	ask := func(method, path, accept string) (*http.Response, string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, own+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header = http.Header{"Accept": {accept}, "Origin": {"https://wallet.example"}}
		res, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		body, _ := io.ReadAll(res.Body)
		return res, string(body)
	}
	link := ann.Invitation("/didcomm")
	_, offer := ask("GET", link, json)
	for _, tt := range []struct {
		name, path, accept string
		status             int
		mediaType, has     string
	}{
		{"a program", link, json, 200, json, `"uploadLimit":`},
		{"a wallet", link, either, 200, json, offer},
		{"a persona", ann.Invitation("/didcomm/as/shop"), json, 200, json, offer},
		{"a browser", link, page, 200, page, `data-offer="` + base64.StdEncoding.EncodeToString([]byte(offer)) + `"`},
		{"a program without an offer", stranger.Invitation("/didcomm"), json, 404, json, `{"error":"this relay has no offer`},
		{"a wallet without an offer", stranger.Invitation("/didcomm"), either, 200, page, "offers no form"},
		{"a damaged link", link[:100], json, 400, json, `{"error":"the invitation link is cut off`},
		{"a key elsewhere", "/didcomm?_oob=" + base64.RawURLEncoding.EncodeToString([]byte(`{"from":"did:web:example.org"}`)), json, 404, json, "no X25519 key"},
		{"a short link", "/to/ann", json, 200, json, offer},
		{"an unknown name", "/to/ben", json, 404, json, `{"error":"this link leads to nobody"}`},
	} {
		for _, method := range []string{"GET", "HEAD"} {
			res, body := ask(method, tt.path, tt.accept)
			h, hasBody := res.Header, method == "HEAD" || strings.Contains(body, tt.has)
			if res.StatusCode != tt.status || !strings.HasPrefix(h.Get("Content-Type"), tt.mediaType) || !hasBody {
				t.Errorf("%s, %s: got %d %s %.100q, want %d %s with %.100q", tt.name, method, res.StatusCode, h.Get("Content-Type"), body, tt.status, tt.mediaType, tt.has)
			}
			if !slices.Contains(h["Vary"], "Accept") || !strings.HasPrefix(h.Get("Cache-Control"), "no-store") || h.Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("%s, %s: got %v, want Vary: Accept, no-store and any origin", tt.name, method, h)
			}
		}
	}
}
