package appliance

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// patience is how long a test waits for something that should happen soon, on a busy machine too.
const patience = 5 * time.Minute

// testConfig returns the default settings, with a temporary data folder and a free local port.
func testConfig(t testing.TB) config.Config {
	t.Helper()
	c, _, err := config.Load(config.Flags{}, []string{"HOLDMAIL_DATA=" + filepath.Join(t.TempDir(), "data"), "ARCHON_BIND_ADDRESS=127.0.0.1"})
	if err != nil {
		t.Fatal(err)
	}
	c.Port = 0
	return c
}

// memoryConfig returns testConfig with the memory engine.
func memoryConfig(t testing.TB) config.Config {
	t.Helper()
	c := testConfig(t)
	c.Engine = "memory"
	return c
}

// start starts a relay, and changes it before it serves. stop ends the relay and closes it.
func start(t testing.TB, c config.Config, changes ...func(*Appliance)) (url string, stop func()) {
	t.Helper()
	a, err := New(t.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for _, change := range changes {
		change(a)
	}
	return serve(t, a)
}

// serve is like start, for a relay that is open.
func serve(t testing.TB, a *Appliance) (url string, stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- a.Serve(ctx) }()
	return "http://" + a.Addr().String(), func() {
		t.Helper()
		cancel()
		if err := <-served; err != nil {
			t.Errorf("Serve = %v, want nil", err)
		}
		if err := a.Close(); err != nil {
			t.Errorf("Close = %v, want nil", err)
		}
		http.DefaultClient.CloseIdleConnections() // the next relay may get the same port
	}
}

func TestARelayOnEachEngineHoldsMail(t *testing.T) {
	for _, engine := range testedEngines() {
		t.Run(engine, func(t *testing.T) {
			c := testConfig(t)
			if c.Engine = engine; engine == "redis" {
				server := redistest.New(t)
				server.Start(t)
				c.RedisURL = server.URL
			}
			url, stop := start(t, c)
			defer stop()
			for _, base := range []string{url, url + "/didcomm"} {
				relay, err := client.New(base)
				if err != nil {
					t.Fatal(err)
				}
				if err := relay.Selftest(t.Context(), func(client.Step) {}); err != nil {
					t.Errorf("%s: %v", base, err)
				}
			}
		})
	}
}

func TestARunningRequestFinishesAfterAStop(t *testing.T) {
	running, finish := make(chan bool, 1), make(chan bool)
	url, stop := start(t, testConfig(t), func(a *Appliance) {
		a.shutdownTimeout = patience
		a.handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			running <- true
			<-finish
			io.WriteString(w, "the whole answer")
		})
	})
	answer := make(chan string, 1)
	go func() { answer <- body(http.Get(url)) }()
	<-running
	stopped := make(chan bool)
	go func() { stop(); close(stopped) }()
	waitUntil(t, "the relay accepts no connection", func() bool {
		conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
	close(finish)
	if got := <-answer; got != "the whole answer" {
		t.Errorf("the running request got %q, want the whole answer", got)
	}
	<-stopped
}

func TestAStopEndsARequestThatDoesNotFinish(t *testing.T) {
	running := make(chan bool, 1)
	url, stop := start(t, testConfig(t), func(a *Appliance) {
		a.shutdownTimeout = 10 * time.Millisecond
		a.handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			running <- true
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		})
	})
	answer := make(chan string, 1)
	go func() { answer <- body(http.Get(url)) }()
	<-running
	stop()
	if got := <-answer; !strings.HasPrefix(got, "error: ") {
		t.Errorf("the request got %q, want an error", got)
	}
}

func TestAFailedStartNamesTheCauseAndLeavesNothingOpen(t *testing.T) {
	c := testConfig(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	portInUse := c
	portInUse.Port = uint16(l.Addr().(*net.TCPAddr).Port)
	if _, err := New(t.Context(), portInUse, slog.New(slog.DiscardHandler)); err == nil || !strings.HasSuffix(err.Error(), "bind: address already in use") {
		t.Errorf("New with a port in use = %v", err)
	}
	_, stop := start(t, c) // works only if the failed start closed the store
	defer stop()
	if _, err := New(t.Context(), c, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "already in use") {
		t.Errorf("New with a store in use = %v", err)
	}
}

// body returns the body of an answer, or the error as text.
func body(answer *http.Response, err error) string {
	if err != nil {
		return fmt.Sprint("error: ", err)
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err != nil {
		return fmt.Sprint("error: ", err)
	}
	return string(b)
}

// waitUntil waits until the condition holds, for events that a test can only poll for.
func waitUntil(t testing.TB, what string, condition func() bool) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); <-tick.C {
		if condition() {
			return
		}
	}
	t.Fatalf("still waiting after %v until %s", patience, what)
}
