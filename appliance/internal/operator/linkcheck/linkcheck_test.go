package linkcheck

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// read checks a list in which HERE is a DID at site, and AWAY is a DID elsewhere.
func read(t *testing.T, site, list string, noForm bool) Names {
	t.Helper()
	c := config.Config{PublicURL: site, BasePath: "/didcomm", NoForm: noForm}
	c.Mailboxes.File = filepath.Join(t.TempDir(), "owners")
	here, away := wallettest.NewAddress(t, c.Endpoint()).DID(), wallettest.NewAddress(t, "https://away.example/didcomm").DID()
	list = strings.NewReplacer("HERE", string(here), "AWAY", string(away)).Replace(list)
	if err := errors.Join(os.WriteFile(c.Mailboxes.File, []byte(list), 0o600), os.Chtimes(c.Mailboxes.File, time.Time{}, time.Unix(1, 0))); err != nil {
		t.Fatal(err)
	}
	return Read(c, "")
}

func TestMistakesInNamesAreReportedWithoutURLs(t *testing.T) {
	for _, tt := range []struct {
		list, says   string
		links, hints int
		noForm       bool
	}{
		{list: "# /to/ann\r\nHERE https://n.example/#/to/secret #/to/Ann # https://blog.example\r\nHERE #/to/ann\n# AWAY #/to/ben", links: 1},
		{list: "*\nAWAY #/to/ann", hints: 1, says: "line 2: the short link /to/ann leads nowhere, because the DID leads browsers to https://away.example"},
		{list: "AWAY #/to/ann", hints: 1, says: `new identity ("holdmail identity new --relay https://mail.example.org/didcomm --replace"): `},
		{list: "AWAY #/to/ann\nHERE # /to/ben", noForm: true},
		{list: "HERE #/to/ann\nAWAY #/to/ANN", hints: 2, says: "several owners"},
		{list: "HERE #/to/ann\nAWAY # /to/ann", links: 1, hints: 1, says: "another owner"},
		{list: "HERE # /to/ann", hints: 1, says: "only a comment"},
		{list: "HERE # Ann #/to/ann", hints: 1, says: "only a comment"},
		{list: "# Ann #/to/ann\nHERE", hints: 1, says: "only a comment"},
		{list: "HERE #/to/ann https://n.example/secret", links: 1, hints: 1, says: "URL after the name"},
		{list: "HERE #/to/ann,https://n.example/secret", hints: 2, says: "want a name"},
		{list: strings.Repeat("AWAY #/to/ann\n", maxHints+7), hints: maxHints + 1, says: "short links: 7"},
	} {
		n := read(t, "https://mail.example.org", tt.list, tt.noForm)
		if got := fmt.Sprint(n.Hints); len(n.Links) != tt.links || len(n.Hints) != tt.hints || !strings.Contains(got, tt.says) || strings.Contains(got, "secret") {
			t.Errorf("%q: got %d links and %s; want %d links, and %d hints with %q", tt.list, len(n.Links), got, tt.links, tt.hints, tt.says)
		}
	}
}

const (
	form  = `<section ` + formMark + `""></section><script nonce=n1>` + scriptMark + `</script>`
	works = "leads to its form"
)

func TestOnlyAPolicyThatStopsTheFormIsReported(t *testing.T) {
	own := "default-src 'none'; connect-src 'self'; script-src " + hashesOf([]byte(scriptMark))[0]
	const meta = `<META content="script-src &#39;self&#39;" http-equiv=content-security-policy>`
	for _, tt := range []struct {
		added, page string
		forbids     bool
	}{
		{"frame-ancestors 'self'; upgrade-insecure-requests", "<script>count()</script>" + form + "<script src=x></script>", false},
		{"default-src 'self'; script-src 'UNSAFE-INLINE'; script-src 'none'", form, false},
		{"script-src 'none'; script-src-elem 'nonce-n1'", form, false},
		{"", "<!--" + meta + "-->" + form, false},
		{"", meta + form, true},
		{"", strings.Replace(form, "</script", ";</script", 1), true},
		{"Default-Src *", form, true},
		{"img-src *, script-src", form, true},
		{"script-src 'unsafe-inline' 'nonce-n2'", form, true},
		{"sandbox allow-forms", form, true},
		{"sandbox allow-scripts", form, true},
		{"sandbox allow-scripts allow-forms allow-same-origin; connect-src https:", form, false},
		{"default-src 'none'; script-src 'unsafe-inline'", form, true},
		{"default-src 'unsafe-inline'", form, true},
		{"connect-src https://mail.example.org wss:", form, true},
		{"connect-src *.example.org self", form, true},
		{"default-src * 'unsafe-inline'; connect-src data:", form, true},
		{"default-src 'unsafe-inline' https://cdn.example", form, true},
		{"default-src 'unsafe-inline'; connect-src wss: 'Self'", form, false},
		{"default-src 'unsafe-inline' *", form, false},
		{"connect-src HTTPS:", form, false},
	} {
		header := http.Header{policyHeader: {own, tt.added}, policyHeader + "-Report-Only": {"default-src 'none'"}}
		got := checkForm("link", &http.Response{Header: header}, tt.page)
		if strings.Contains(got.Text, policyHeader) != tt.forbids || (got.Hint != "") != tt.forbids {
			t.Errorf("%q with %s: got %+v, want a hint: %t", tt.added, tt.page, got, tt.forbids)
		}
	}
}

func TestALinkIsOpenedThroughAProxy(t *testing.T) {
	page := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, form) }
	endless := func(w http.ResponseWriter, _ *http.Request) {
		for err := error(nil); err == nil; {
			_, err = w.Write(make([]byte, 1<<16))
		}
	}
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("another origin is called") }))
	defer elsewhere.Close()
	for _, tt := range []struct {
		path  string // at which the proxy answers itself
		proxy http.HandlerFunc
		want  string
	}{
		{"", nil, works},
		{"/to/ann", http.RedirectHandler("/didcomm/to/ann", http.StatusMovedPermanently).ServeHTTP, works},
		{"/to/ann", http.NotFound, "or give out"},
		{"/to/ann", page, "does not show its form"},
		{"/to/ann", http.RedirectHandler("/to/ann", http.StatusFound).ServeHTTP, "does not show its form"},
		{"/to/ann", http.RedirectHandler("/didcomm?_oob=other", http.StatusFound).ServeHTTP, "does not show its form"},
		{"/to/ann", http.RedirectHandler(elsewhere.URL, http.StatusFound).ServeHTTP, "does not show its form"},
		{"/to/ann", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) }, "not tested"},
		{"/to/ann", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "cannot be opened"},
		{"/to/ann", endless, "does not show its form"},
	} {
		server := httptest.NewUnstartedServer(nil)
		n := read(t, "http://"+server.Listener.Addr().String(), "AWAY #/to/ben\nHERE #/to/ann", false)
		endpoint := n.config.Endpoint()
		server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case tt.path:
				tt.proxy(w, r)
			case "/didcomm":
				page(w, r)
			default:
				offer := base64.StdEncoding.EncodeToString([]byte(`{"to":"` + n.Links[0].owner + `"}`))
				fmt.Fprint(w, strings.Replace(form, `""`, `"`+offer+`"`, 1))
			}
		})
		server.Start()
		got := n.OpenOne(t.Context(), endpoint, []doctor.Finding{{Subject: endpoint}})
		server.Close()
		if len(got) == 0 || got[0].Wrong() || !strings.Contains(got[0].Text+got[0].Hint, tt.want) {
			t.Errorf("%s: got %+v, want %q", tt.path, got, tt.want)
		}
	}
}

func TestNoLinkIsOpenedThroughTorOrWithoutAnAnswer(t *testing.T) {
	for site, check := range map[string]doctor.Finding{
		"http://pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion": {},
		"http://127.0.0.1:1": {Do: "start the proxy"},
		"http://127.0.0.1:2": {Hint: "try later"},
	} {
		check.Subject = site + "/didcomm"
		ended, cancel := context.WithCancel(t.Context()) // a call would fail at once
		cancel()
		if got := read(t, site, "HERE #/to/ann", false).OpenOne(ended, check.Subject, []doctor.Finding{check}); got != nil {
			t.Errorf("%s: got %+v, want nothing", site, got)
		}
	}
}
