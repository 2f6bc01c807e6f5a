//go:build slow

package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"
)

// named returns the setting for a list on which an owner has the name ann.
func (p *penPal) named(t *testing.T) string {
	return "HOLDMAIL_MAILBOXES=" + newTextFile(t, "owners", string(p.DID)+" #/to/ann\n")
}

// The proxy serves the relay below /mail, and replaces the header Host.
func TestANewNameEndsAShortLinkThatABrowserHasOpened(t *testing.T) {
	t.Parallel()
	r, b := startRelay(t), openTab(t, nil, "chromium")
	behind, _ := url.Parse(r.URL)
	proxy := httptest.NewServer(http.StripPrefix("/mail", &httputil.ReverseProxy{Rewrite: func(p *httputil.ProxyRequest) { p.SetURL(behind) }}))
	defer proxy.Close()
	site := proxy.URL + "/mail"
	ann := newPenPal(t).at(t, site+"/didcomm")
	list := ann.named(t)
	r.stop(t)
	r.Env = append(r.Env, list, "HOLDMAIL_PUBLIC_URL="+site)
	r.start(t)

	b.write(t, site+"/to/ann", "hello")
	b.click(t, "#send", "Sent")
	b.finds(t, "location.href", site+"/to/ann")
	ann.readsFiles(t, "hello")

	b.do(t, "open", r.URL+"/to/ann")
	b.sees(t, "form", "Your message")
	b.finds(t, "location.href", site+"/didcomm/to/ann")

	if err := os.WriteFile(strings.TrimPrefix(list, "HOLDMAIL_MAILBOXES="), []byte(string(ann.DID)+" #/to/anna\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r.stop(t)
	r.start(t)
	b.do(t, "open", site+"/to/ann")
	b.sees(t, "h1", "leads to nobody")
	b.write(t, site+"/to/anna", "again")
	b.click(t, "#send", "Sent")
	ann.readsFiles(t, "again")
}
