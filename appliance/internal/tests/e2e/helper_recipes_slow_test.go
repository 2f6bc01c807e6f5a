//go:build slow

package e2e

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

func readRecipe(t testing.TB, title string) recipe {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/recipes.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(page), "\n## "+title+"\n")
	if !found {
		t.Fatalf("the page has no section %q", title)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	return recipe(section)
}

// events are the requests for which a program at home did its work.
type events struct {
	mu   sync.Mutex // guards list
	list []string
}

func (e *events) add(event string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = append(e.list, event)
}

func (e *events) all() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.list)
}

// automations are those of a Home Assistant. They answer webhooks according to its source,
// homeassistant/components/webhook/__init__.py.
type automations struct {
	*httptest.Server
	events

	mu       sync.Mutex          // guards webhooks
	webhooks map[string][]string // the allowed methods of each webhook that an automation has registered
}

func startAutomations(t testing.TB, l net.Listener) *automations {
	t.Helper()
	a := &automations{webhooks: map[string][]string{}}
	mux := http.NewServeMux()
	mux.HandleFunc("/api/webhook/{id}", a.webhook)
	a.Server = &httptest.Server{Listener: l, Config: &http.Server{Handler: mux}}
	a.Start()
	t.Cleanup(a.Close)
	return a
}

// register registers the webhook of an automation in YAML.
func (a *automations) register(t testing.TB, automation string) {
	t.Helper()
	id := regexp.MustCompile(`webhook_id: (\S+)`).FindStringSubmatch(automation)
	methods := regexp.MustCompile(`allowed_methods: \[(.*)\]`).FindStringSubmatch(automation)
	if id == nil || methods == nil {
		t.Fatalf("no webhook trigger in\n%s", automation)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.webhooks[id[1]] = strings.Split(methods[1], ", ")
}

func (a *automations) webhook(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	methods, registered := a.webhooks[r.PathValue("id")]
	a.mu.Unlock()
	switch {
	case !slices.Contains([]string{"GET", "HEAD", "POST", "PUT"}, r.Method):
		w.WriteHeader(http.StatusMethodNotAllowed)
	case !registered: // "Always respond successfully"
	case !slices.Contains(methods, r.Method):
		if r.Method != http.MethodHead {
			w.WriteHeader(http.StatusMethodNotAllowed)
		}
	case !netip.MustParseAddrPort(r.RemoteAddr).Addr().IsPrivate(): // local_only
	default:
		body, _ := io.ReadAll(r.Body)
		a.add(string(body))
	}
}

// n8n answers according to the source of n8n 2, packages/cli/src/abstract-server.ts and webhooks.
type n8n struct {
	*httptest.Server
	events

	mu       sync.Mutex // guards the rest
	migrated bool       // the database has the tables of this version
	workflow string     // path of the webhook of a published workflow, for POST
}

func startN8n(t testing.TB) *n8n {
	t.Helper()
	n := &n8n{}
	n.Server = httptest.NewServer(http.HandlerFunc(n.serve))
	t.Cleanup(n.Close)
	return n
}

func (n *n8n) set(migrated bool, workflow string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.migrated, n.workflow = migrated, workflow
}

func (n *n8n) serve(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	answer := func(status int, value any) {
		w.Header().Set("Content-Type", "application/json; charset=utf-8")
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(value)
	}
	switch {
	case r.URL.Path == "/healthz/readiness" && n.migrated:
		answer(http.StatusOK, map[string]string{"status": "ok"})
	case r.URL.Path == "/healthz/readiness":
		answer(http.StatusServiceUnavailable, map[string]string{"status": "error"})
	case !n.migrated:
		io.WriteString(w, "n8n is starting up. Please wait")
	case r.URL.Path != "/webhook/"+n.workflow || r.Method != http.MethodPost:
		answer(http.StatusNotFound, map[string]any{"code": 404, "message": "The requested webhook is not registered."})
	default:
		body, _ := io.ReadAll(r.Body)
		n.add(string(body))
		answer(http.StatusOK, map[string]string{"message": "Workflow was started"})
	}
}
