//go:build slow

package e2e

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// conchHook is the id of the hook that the gateways of the tests register.
const conchHook = "conch-0123456789_abcdef"

// conchGateway is conch.mjs with its key.
type conchGateway struct {
	Code, KeyID string
	key         string // the file
	relay       *relay
}

// conchDelivery is what the gateway has opened.
type conchDelivery struct {
	HookID, Method, Search, Body string
	Query, Headers               map[string]string
}

// conchStatus is what the relay tells the gateway.
type conchStatus struct {
	KeyID                         string
	Depth, Hooks, MaxItems, TTLMs int64
}

// pairConch returns a gateway whose code a relay has. The relay is not started.
func pairConch(t testing.TB, r *relay, otherCodes ...string) *conchGateway {
	t.Helper()
	installClients(t)
	g := &conchGateway{key: filepath.Join(t.TempDir(), "key.json"), relay: r}
	paired := askConch[conchGateway](t, g, "pair")
	g.Code, g.KeyID = paired.Code, paired.KeyID
	r.Env = append(r.Env, "CONCH_RELAY_SETUP="+strings.Join(append(otherCodes, g.Code), ","))
	return g
}

// start starts the relay, and registers the hook.
func (g *conchGateway) start(t testing.TB) {
	t.Helper()
	g.relay.start(t)
	g.register(t)
}

func (g *conchGateway) register(t testing.TB) {
	t.Helper()
	if got := askConch[conchStatus](t, g, "register", conchHook).Hooks; got != 1 {
		t.Errorf("%d hooks are registered, want 1", got)
	}
}

func (g *conchGateway) command(t testing.TB, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program(t, "node"), append([]string{"conch.mjs"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "RELAY="+g.relay.URL, "KEY="+g.key), os.Stderr
	return cmd
}

// askConch runs a command of the gateway, and returns its result.
func askConch[T any](t testing.TB, g *conchGateway, args ...string) (result T) {
	t.Helper()
	out, err := g.command(t, args...).Output()
	if err == nil {
		err = json.Unmarshal(out, &result)
	}
	if err != nil {
		t.Fatalf("conch.mjs %s: %v", args[0], err)
	}
	return result
}

// send sends a request to the hook, which must get a status. rest follows the id. Headers are name, value, ...
func (g *conchGateway) send(t testing.TB, status int, method, rest, body string, headers ...string) {
	t.Helper()
	req, err := http.NewRequest(method, g.relay.URL+"/hooks/"+conchHook+rest, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(headers, 2) {
		req.Header.Add(pair[0], pair[1])
	}
	if a, err := g.relay.do(req); err != nil || a.Status != status {
		t.Errorf("%s %.30q with %.10q: %d %s, %v; want %d", method, rest, body, a.Status, a.Body, err, status)
	}
}

// wantBodies runs fetch or drain, and compares the bodies.
func (g *conchGateway) wantBodies(t testing.TB, command string, want ...string) {
	t.Helper()
	var got []string
	for _, d := range askConch[[]conchDelivery](t, g, command) {
		got = append(got, d.Body)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: %.10q, want %.10q", command, got, want)
	}
}

// withConchOnBothEngines runs a test with a gateway that has registered its hook at a relay with the settings env.
func withConchOnBothEngines(t *testing.T, test func(*testing.T, *conchGateway), env ...string) {
	t.Parallel()
	for _, engine := range []string{"bolt", "redis"} {
		t.Run(engine, func(t *testing.T) {
			r := newRelay(t, env...)
			if engine == "redis" {
				r.Env = append(r.Env, onRedisAt(startRedis(t).URL)...)
			}
			g := pairConch(t, r)
			g.start(t)
			test(t, g)
		})
	}
}

func onRedisAt(url string) []string {
	return []string{"ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL=" + url}
}
