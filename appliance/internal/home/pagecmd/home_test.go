package pagecmd

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// idOf returns the id of a hook of the tests.
func idOf(hook string) string { return "Zq8-" + hook + "-kT4wPx9LmV2" }

// computer is a paired home computer with the hooks site and shop, its relay, and the program of both hooks.
type computer struct {
	testing.TB
	key       seal.Key
	flags     deliverylog.Flags
	hooksFile string
	program   string       // is a URL
	handed    atomic.Int64 // counts the requests of the program
	asked     atomic.Int64 // counts the calls for the status of the relay

	mu      sync.Mutex // guards the rest
	count   int        // of all deliveries
	atRelay map[string]queued
}

// queued is a delivery as the relay sends it.
type queued struct {
	ID       string `json:"id"`
	Received int64  `json:"receivedAt"`
	Hook     string `json:"hook"`
	Sealed   []byte `json:"sealed"`
}

func newComputer(t testing.TB) *computer {
	t.Helper()
	folder, err := os.MkdirTemp("", "page") // is short enough for a socket
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(folder) })
	c := &computer{TB: t, hooksFile: filepath.Join(folder, "hooks"), atRelay: map[string]queued{}}
	c.flags = deliverylog.Flags{Key: filepath.Join(folder, "relay.json"), State: folder}
	c.key, err = pairing.Create(c.flags.Key, false)
	check(t, err)
	program := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { c.handed.Add(1) }))
	t.Cleanup(program.Close)
	relay := httptest.NewServer(http.HandlerFunc(c.serveRelay))
	t.Cleanup(relay.Close)
	c.program = program.URL
	c.writeHooks(fmt.Sprintf("site %s to=%s\nshop %s to=%[2]s\n", idOf("site"), c.program, idOf("shop")))
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, folder)
	}
	t.Setenv("HOLDMAIL_PULL_RELAY", relay.URL)
	t.Setenv("HOLDMAIL_PULL_HOOKS", c.hooksFile)
	t.Setenv("HOLDMAIL_PULL_ANY_COMPUTER", "true")
	return c
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// await fails if a condition does not come true.
func await(t testing.TB, what string, isTrue func() bool) {
	t.Helper()
	for began := time.Now(); !isTrue(); time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func (c *computer) writeHooks(text string) { check(c, os.WriteFile(c.hooksFile, []byte(text), 0o600)) }
func (c *computer) journal() string        { return filepath.Join(c.flags.State, settings.JournalName) }

func (c *computer) serveRelay(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/relay/v1/next" {
		time.Sleep(50 * time.Millisecond) // paces the polls
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch r.URL.Path {
	case "/relay/v1/status":
		c.asked.Add(1)
		fmt.Fprintf(w, `{"keyId":%q,"depth":%d,"oldest":1,"ttlMs":604800000}`, c.key.Setup().KeyID(), len(c.atRelay))
	case "/relay/v1/next":
		json.NewEncoder(w).Encode(map[string][]queued{"deliveries": slices.AppendSeq([]queued{}, maps.Values(c.atRelay))})
	case "/relay/v1/ack":
		var body struct{ IDs []string }
		json.NewDecoder(r.Body).Decode(&body)
		maps.DeleteFunc(c.atRelay, func(id string, _ queued) bool { return slices.Contains(body.IDs, id) })
	}
}

// sent is a request to a hook, and what became of it.
type sent struct {
	hook, id, kind string // the default id is idOf(hook)
	below          string // follows the URL of the hook
	headers        [][2]string
	body           string
	received       time.Time // the default is now
	verified       string
	event          int            // is equal in the deliveries of one event, or 0
	target         journal.Target // the default is that the program has accepted it
	others         []journal.Target
}

func (c *computer) entry(s sent) *journal.Entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count++
	if s.id == "" {
		s.id = idOf(s.hook)
	}
	if s.received.IsZero() {
		s.received = time.Now().Truncate(time.Millisecond)
	}
	if s.target.State == "" {
		s.target = journal.Target{State: journal.Accepted, Status: 200, Tries: 1}
	}
	if s.target.To == "" {
		s.target.To = c.program
	}
	e := &journal.Entry{
		ID: fmt.Sprintf("d%d", c.count), Received: s.received, Arrived: time.Now(), Hook: s.hook, HookHash: hookhash.Text(s.id), Method: "POST",
		Type: s.kind, Verified: s.verified, Size: int64(len(s.body)), Targets: append([]journal.Target{s.target}, s.others...),
	}
	e.Path, e.Digests = s.below, [][32]byte{sha256.Sum256(fmt.Append(nil, s.id, s.below, s.headers, s.body))}
	if s.event != 0 {
		e.Event = sha256.Sum256(fmt.Append(nil, s.event))
		e.Digests = [][32]byte{e.Event}
	}
	r := webhook.Request{Method: "POST", URL: "https://relay.example/hooks/" + s.id + s.below, Headers: s.headers, Body: []byte(s.body)}
	var err error
	e.Sealed, err = c.key.Setup().Seal(e.ID, e.Received, r.AppendJSON(nil))
	check(c, err)
	return e
}

// save adds events to the journal. pull must not run.
func (c *computer) save(events ...sent) {
	c.Helper()
	j, err := journal.Open(c.journal(), c.key, journal.Limits{LedgerBytes: 1 << 30, LogBytes: 1 << 30})
	check(c, err)
	var entries []*journal.Entry
	for _, s := range events {
		entries = append(entries, c.entry(s))
	}
	check(c, j.Save(time.Now(), entries...))
	check(c, j.Close())
}

// post lets an event wait at the relay.
func (c *computer) post(s sent) {
	e := c.entry(s)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.atRelay[e.ID] = queued{e.ID, e.Received.UnixMilli(), e.HookHash, e.Sealed}
}

// inBackground runs a function until the test ends or stop is called.
func inBackground(t testing.TB, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var g sync.WaitGroup
	g.Go(func() { run(ctx) })
	stop = func() {
		cancel()
		g.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// pull returns holdmail pull with some flags.
func (c *computer) pull(flags ...string) (command pullcmd.Pull) {
	c.Helper()
	parser, err := kong.New(&command, cli.Spellings())
	check(c, err)
	_, err = parser.Parse(append(flags, "--key", c.flags.Key, "--state", c.flags.State))
	check(c, err)
	return command
}

// startPull runs holdmail pull.
func (c *computer) startPull() (stop func()) {
	c.Helper()
	command := c.pull()
	stop = inBackground(c, func(ctx context.Context) {
		if err := command.Run(ctx); err != nil {
			c.Errorf("pull: %v", err)
		}
	})
	await(c, "pull", func() bool { return localserver.Listens(filepath.Join(c.flags.State, settings.SocketName)) })
	return stop
}

// startPage serves the page, and returns its server and its host.
func (c *computer) startPage() (*server, string) {
	c.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(c, err)
	s, err := newServer(c.Context(), c.flags)
	check(c, err)
	inBackground(c, func(context.Context) { s.serve(l) })
	return s, l.Addr().String()
}

// visitor calls the page as its script does.
type visitor struct {
	testing.TB
	base, secret string
}

// visit serves the page, and starts a session.
func (c *computer) visit() visitor {
	c.Helper()
	s, host := c.startPage()
	return login(c.TB, s.page.Link(host))
}

func login(t testing.TB, link string) visitor {
	t.Helper()
	base, secret, _ := strings.Cut(link, "#")
	return visitor{t, base, answerOf[struct{ Session string }](visitor{t, base, secret}, "POST", "session").Session}
}

func (v visitor) call(method, path string, change ...func(*http.Request)) (*http.Response, string) {
	v.Helper()
	r, err := http.NewRequestWithContext(v.Context(), method, v.base+path, nil)
	check(v, err)
	r.Header.Set("Authorization", "Bearer "+v.secret)
	for _, f := range change {
		f(r)
	}
	res, err := http.DefaultClient.Do(r)
	check(v, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	check(v, err)
	return res, string(body)
}

func answerOf[T any](v visitor, method, path string) (answer T) {
	v.Helper()
	res, body := v.call(method, path)
	if err := json.Unmarshal([]byte(body), &answer); err != nil || res.StatusCode != http.StatusOK {
		v.Fatalf("%s %s: %s %.300s", method, path, res.Status, body)
	}
	return answer
}

func (v visitor) state(query string) state {
	v.Helper()
	return answerOf[state](v, "GET", "state?"+query)
}
