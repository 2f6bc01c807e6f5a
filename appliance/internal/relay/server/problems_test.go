package server

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/problems"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

// proxied is a relay with webhooks behind a proxy, whose rules a test can replace.
type proxied struct {
	webhookRelay
	*Appliance
	rules atomic.Pointer[http.Handler]
}

func startProxied(t *testing.T, c config.Config) *proxied {
	t.Helper()
	p := &proxied{}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*p.rules.Load()).ServeHTTP(w, r) }))
	t.Cleanup(proxy.Close)
	c.PublicURL = proxy.URL
	p.webhookRelay = webhookRelay{t: t, key: newKey(t), client: http.DefaultClient}.start(c, func(a *Appliance) { p.Appliance = a })
	t.Cleanup(p.stop)
	p.route(passTo(p.url, nil), passTo(p.url, nil))
	return p
}

func (p *proxied) route(mail, hooks http.Handler) {
	rules := http.NewServeMux()
	rules.Handle("/didcomm/", mail)
	rules.Handle("/hooks/", hooks)
	p.rules.Store(new(http.Handler(rules)))
}

// passTo returns a proxy for a relay. change may be nil.
func passTo(relay string, change func(*url.URL)) http.Handler {
	to, _ := url.Parse(relay)
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		if change != nil {
			change(r.Out.URL)
		}
		r.SetURL(to)
	}}
}

func says(code int, text string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(code)
		io.WriteString(w, text)
	})
}

// cached returns a handler that gives the first answer of h to every GET.
func cached(h http.Handler) http.Handler {
	var first atomic.Pointer[string]
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if first.Load() == nil {
			answer := httptest.NewRecorder()
			h.ServeHTTP(answer, r)
			first.Store(new(answer.Body.String()))
		}
		io.WriteString(w, *first.Load())
	})
}

// atProxy returns the verdicts on the endpoint and on the hooks.
func (p *proxied) atProxy(t *testing.T) string {
	var words []string
	for _, f := range relaydoctor.Address(t.Context(), p.snapshot(t.Context())) {
		switch {
		case !strings.Contains(f.Text, p.config.PublicURL+"/"):
		case f.Wrong():
			words = append(words, "WRONG")
		case f.Hint != "":
			words = append(words, "hint")
		default:
			words = append(words, "ok")
		}
	}
	return strings.Join(words, " ")
}

func wantNoRefusals(t *testing.T, a *Appliance) {
	t.Helper()
	s := a.snapshot(t.Context())
	if len(s.Refusals) > 0 || slices.ContainsFunc(slices.Concat(s.History.Refusals, s.History.Deposits), func(n int64) bool { return n > 0 }) {
		t.Errorf("refusals = %+v, history = %+v; want nothing counted", s.Refusals, s.History)
	}
}

func TestACheckAcceptsOnlyItsOwnAnswerAndIsNotCounted(t *testing.T) {
	c := testConfig(t)
	c.RateLimit, c.ReadPerSource, c.RateWindow, c.DiskFloor = true, 1, time.Hour, 1<<50 // /health answers 503
	p := startProxied(t, c)
	stranger := startWebhooks(t, memoryConfig(t))
	defer stranger.stop()
	var peer *Appliance
	same := p.start(memoryConfig(t), func(a *Appliance) { peer = a })
	defer same.stop()
	relay := passTo(p.url, nil)
	stale := cached(relay)
	for _, tt := range []struct {
		name, want  string
		mail, hooks http.Handler
	}{
		{"all is passed on", "ok ok", relay, relay},
		{"hooks go below the base path", "ok ok", relay, passTo(p.url, func(u *url.URL) { u.Path = "/didcomm" + u.Path })},
		{"hooks lose their prefix", "ok WRONG", relay, passTo(p.url, func(u *url.URL) { u.Path = strings.TrimPrefix(u.Path, "/hooks") })},
		{"hooks go to another route", "ok WRONG", relay, passTo(p.url, func(u *url.URL) { u.Path = strings.Replace(u.Path, "hooks", "health", 1) })},
		{"hooks go to another relay", "ok WRONG", relay, passTo(stranger.url, nil)},
		{"hooks go to a relay with the same code", "ok WRONG", relay, passTo(same.url, nil)},
		{"hooks get a 200", "ok WRONG", relay, says(200, `{"ready":true,"self":true}`)},
		{"mail gets a wrong prefix", "WRONG hint", passTo(p.url, func(u *url.URL) { u.Path = "/x" + u.Path }), relay},
		{"mail goes to another relay", "WRONG hint", passTo(stranger.url, nil), relay},
		{"mail goes to a relay with the same code", "WRONG hint", passTo(same.url, nil), relay},
		{"another program is ready", "WRONG hint", says(200, `{"ready":true}`), relay},
		{"another program is itself", "WRONG hint", says(200, `{"ready":true,"self":true}`), relay},
		{"a cache is filled", "ok ok", stale, relay},
		{"a cache answers", "WRONG hint", stale, relay},
	} {
		p.route(tt.mail, tt.hooks)
		if got := p.atProxy(t); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
	wantNoRefusals(t, p.Appliance)
	wantNoRefusals(t, peer)
	if got := p.call("GET", "/api/v1/didcomm-endpoint", ""); got.StatusCode != http.StatusOK {
		t.Errorf("the first call of a client gets %s, want the whole budget for it", got.Status)
	}
}

func TestACheckGetsPastAProxyThatDropsTheQuery(t *testing.T) {
	p := startProxied(t, memoryConfig(t))
	relay := passTo(p.url, func(u *url.URL) { u.RawQuery = "" })
	p.route(relay, relay)
	if got := p.atProxy(t); got != "ok ok" {
		t.Errorf("got %s, want ok ok", got)
	}
}

func TestAStrictProxyCausesNoFalseAlarm(t *testing.T) {
	p := startProxied(t, memoryConfig(t))
	stranger := startWebhooks(t, memoryConfig(t))
	defer stranger.stop()
	dropQuery := func(u *url.URL) { u.RawQuery = "" }
	only := func(paths string, next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if regexp.MustCompile(paths).MatchString(r.URL.Path) {
				next.ServeHTTP(w, r)
			} else {
				http.NotFound(w, r)
			}
		})
	}
	relay := passTo(p.url, nil)
	for _, tt := range []struct {
		name, want  string
		mail, hooks http.Handler
	}{
		{"it knows the form of a hook's id", "ok ok", relay, only(`^/hooks/[\w-]{22}$`, relay)},
		{"it lists the paths and drops the query", "hint ok", only(`/health$`, passTo(p.url, dropQuery)), relay},
		{"it drops the query for another relay", "WRONG hint", passTo(stranger.url, dropQuery), relay},
	} {
		p.route(tt.mail, tt.hooks)
		if got := p.atProxy(t); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestNoClientGainsByPosingAsACheck(t *testing.T) {
	p := startProxied(t, memoryConfig(t))
	p.register()
	name := p.instance.Name()
	guess := "x" + name[1:]
	for _, path := range []string{"/hooks/" + guess, "/health/" + guess, "/nothing?check=1&instance=" + guess} {
		p.call("POST", path, "")
	}
	if got := p.snapshot(t.Context()).Refusals; len(got) != 1 || got[0].Count != 3 {
		t.Errorf("refusals with a guessed name = %+v, want 3", got)
	}
	// A proxy's log has the real name.
	for _, call := range [][2]string{
		{"POST", "/hooks/" + hookID + "/" + name}, {"POST", "/hooks/" + hookID + "?check=1&instance=" + name},
		{"POST", "/api/v1/messages?check=1&instance=" + name}, {"GET", "/api/v1/challenge?check=1&instance=" + name},
	} {
		if got := p.call(call[0], call[1], "text"); got.StatusCode != http.StatusNotFound {
			t.Errorf("%s gets %s, want 404", call, got.Status)
		}
	}
	if got := p.snapshot(t.Context()).Webhooks.Deliveries; got != 0 {
		t.Errorf("%d deliveries are stored, want none", got)
	}
}

func TestTheCheckOfAHomeComputerIsNoRefusal(t *testing.T) {
	c := memoryConfig(t)
	c.RateLimit, c.Webhook.Rate = true, 1
	p := startProxied(t, c)
	waitUntil(t, "the budget is used up", func() bool {
		return p.call("GET", "/relay/v1/status", "", "Authorization", "Bearer "+p.key.Token()).StatusCode == http.StatusTooManyRequests
	})
	wantNoRefusals(t, p.Appliance)
	p.call("GET", "/relay/v1/status", "", "Authorization", "Bearer guessed")
	if got := p.snapshot(t.Context()).Refusals; len(got) != 1 {
		t.Errorf("refusals = %+v, want the one of a wrong token", got)
	}
}

func TestADismissalEndsOnlyWhenItsOwnCheckPasses(t *testing.T) {
	p := startProxied(t, testConfig(t))
	relay := passTo(p.url, nil)
	names := map[string]string{
		problemkind.Clock.Key(): "clock", problemkind.LostAtReboot.KeyAbout("/backups"): "backups",
		problemkind.AddressUnreachable.KeyAbout(p.config.PublicURL + "/hooks/"): "hooks",
	}
	all := doctor.Dismissed{}
	for key := range names {
		all[key] = time.Time{}
	}
	if err := p.dismissals.Replace(all); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, want  string
		synced      bool
		mail, hooks http.Handler
	}{
		{"the checks fail", "backups clock hooks", false, relay, says(403, "")},
		{"the endpoint fails", "backups clock hooks", false, says(502, ""), relay},
		{"the proxy is busy", "backups clock hooks", false, says(429, ""), relay},
		{"hooks get through", "backups clock", false, relay, relay},
		{"the clock is synchronised", "backups", true, relay, relay},
	} {
		p.route(tt.mail, tt.hooks)
		options := p.problems.Options
		options.Figures = func(ctx context.Context) status.Snapshot {
			s := p.snapshot(ctx)
			s.ClockSynced = tt.synced
			return s
		}
		checks := problems.New(options)
		checks.Watch()
		checks.Check(t.Context(), time.Now(), true)
		var got []string
		for key := range p.dismissals.All() {
			got = append(got, names[key])
		}
		if slices.Sort(got); strings.Join(got, " ") != tt.want {
			t.Errorf("%s: %q are dismissed, want %s", tt.name, got, tt.want)
		}
	}
}

func TestAStartEndsTheDismissalOfAPlaceThatIsSafe(t *testing.T) {
	a := startUnwatched(t, testConfig(t), func(*status.Snapshot) {})
	key := problemkind.LostAtReboot.KeyAbout(a.config.DataFolder)
	for _, inMemory := range []bool{true, false} {
		if err := a.dismissals.Replace(doctor.Dismissed{key: {}}); err != nil {
			t.Fatal(err)
		}
		a.endDismissals(fileFigures{risks: []durable.Risk{{Path: a.config.DataFolder, Memory: inMemory}}})
		if _, got := a.dismissals.All()[key]; got != inMemory {
			t.Errorf("in memory = %t, and dismissed = %t", inMemory, got)
		}
	}
}
