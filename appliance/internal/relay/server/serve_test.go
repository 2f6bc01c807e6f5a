package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen"
	"github.com/holdmail/holdmail/appliance/internal/tests/pipetest"
	"github.com/holdmail/holdmail/storage"
)

// manage makes this process a service with a watchdog, and returns what it tells its manager.
func manage(t testing.TB) (next func() string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", strconv.FormatInt((30*time.Millisecond).Microseconds(), 10))
	return func() string {
		t.Helper()
		message := make([]byte, 4<<10)
		if err := socket.SetReadDeadline(time.Now().Add(patience)); err != nil {
			t.Fatal(err)
		}
		n, err := socket.Read(message)
		if err != nil {
			t.Fatalf("the relay tells its manager nothing: %v", err)
		}
		return string(message[:n])
	}
}

func TestTheServiceManagerLearnsWhatTheRelayHolds(t *testing.T) {
	next := manage(t)
	_, stop := start(t, memoryConfig(t))
	for _, want := range []string{"FDSTORE=1", "READY=1", "STATUS=0 bytes of 256 MiB, 0 of 500000 envelopes", "WATCHDOG=1", "STATUS=", "WATCHDOG=1"} {
		if got := next(); !strings.HasPrefix(got, want) {
			t.Errorf("the manager received %q, want %q", got, want)
		}
	}
	stopped := make(chan struct{})
	go func() { defer close(stopped); stop() }()
	for next() != "STOPPING=1" {
	}
	<-stopped
}

// broken is a store that has stopped writing.
type broken struct{ engine.Reporter }

func (broken) CheckWriting(context.Context) error { return storage.ErrBroken }

func TestARelayThatCannotWriteStopsIfItWillBeRestarted(t *testing.T) {
	next := manage(t)
	a, err := New(t.Context(), memoryConfig(t), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	a.stores.Figures = broken{a.stores.Figures}
	if err := a.Serve(t.Context()); !errors.Is(err, storage.ErrBroken) {
		t.Errorf("Serve = %v, want %v", err, storage.ErrBroken)
	}
	if err := a.Close(); err != nil {
		t.Error(err)
	}
	for message := ""; message != "STOPPING=1"; {
		if message = next(); message == "WATCHDOG=1" {
			t.Error("the relay fed the watchdog")
		}
	}
}

// hung is a store whose disk does not answer.
type hung struct{ engine.Reporter }

func (hung) CheckWriting(context.Context) error { return storage.ErrNotAnswering }

func TestARelayIsNotRestartedForADiskThatHangs(t *testing.T) {
	next := manage(t)
	a, err := New(t.Context(), memoryConfig(t), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	a.stores.Figures = hung{a.stores.Figures}
	ctx, stop := context.WithCancel(t.Context())
	reported := make(chan error, 1)
	go func() { reported <- a.report(ctx) }()
	var told []string
	for len(told) < 5 && !slices.Contains(told, "WATCHDOG=1") {
		told = append(told, next())
	}
	stop()
	if err := <-reported; err != nil || !slices.Contains(told, "WATCHDOG=1") {
		t.Errorf("report = %v after %q; want that it feeds the watchdog", err, told)
	}
}

// onFakeTime runs a test with the HTTP server of a relay that never finishes a request for /endless.
func onFakeTime(t *testing.T, test func(t *testing.T, clients *pipetest.Listener, stop func())) {
	a, err := New(t.Context(), memoryConfig(t), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	a.handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/endless" {
			<-r.Context().Done()
		}
	})
	synctest.Test(t, func(t *testing.T) {
		requests, cancel := context.WithCancel(t.Context())
		defer cancel()
		server, clients := a.server(requests), pipetest.Listen()
		defer server.Close()
		go server.Serve(listen.Listener{Listener: clients})
		test(t, clients, func() { a.shutdown(server, cancel) })
	})
}

func TestASilentClientLosesItsConnection(t *testing.T) {
	onFakeTime(t, func(t *testing.T, clients *pipetest.Listener, _ func()) {
		for sent, want := range map[string]time.Duration{
			"GET / HTTP/1.1\r\nHost: rel":           30 * time.Second,
			"GET / HTTP/1.1\r\nHost: relay\r\n\r\n": 3 * time.Minute,
		} {
			if got := pipetest.OpenFor(clients.Send(t, sent)); got != want {
				t.Errorf("after %q the connection stays open for %v, want %v", sent, got, want)
			}
		}
	})
}

// Of the ten seconds that docs/security.md allows, one is for closing the store.
func TestAStopWaitsEightToNineSecondsForARequest(t *testing.T) {
	onFakeTime(t, func(t *testing.T, clients *pipetest.Listener, stop func()) {
		conn := clients.Send(t, "GET /endless HTTP/1.1\r\nHost: relay\r\n\r\n")
		start := time.Now()
		stop()
		pipetest.OpenFor(conn)
		if took := time.Since(start); took < 8*time.Second || took > 9*time.Second {
			t.Errorf("the stop took %v, want 8s to 9s", took)
		}
	})
}
