package e2e

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// doorState is what a door does with an envelope.
type doorState int32

const (
	doorOpen    doorState = iota
	doorOff               // answers every call as a proxy does whose relay is off
	doorMute              // lets the envelope in, and loses the answer
	doorStalls            // lets the envelope in, and holds the answer back until the sender has gone
	doorBlocked           // like doorStalls, but the envelope is lost
	doorRefuses
)

// door is a proxy in front of a relay that fails on request.
type door struct {
	*httptest.Server
	state   atomic.Int32
	posts   atomic.Int32  // of envelopes
	stalled chan struct{} // tells that a sender is waiting
}

// newDoor returns a door that is open. It leads to the relay at target, which may start later.
// serve is httptest.NewServer or NewTLSServer.
func newDoor(t testing.TB, target string, serve func(http.Handler) *httptest.Server) *door {
	t.Helper()
	d, proxy := &door{stalled: make(chan struct{}, 100)}, proxytest.To(target)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	d.Server = serve(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		state := doorState(d.state.Load())
		isEnvelope := req.Method == http.MethodPost && req.Header.Get("Content-Type") == didcrypt.MediaType
		body, _ := io.ReadAll(req.Body)
		req.Body = io.NopCloser(bytes.NewReader(body))
		if isEnvelope {
			d.posts.Add(1)
		}
		switch {
		case state == doorOff:
			w.WriteHeader(http.StatusBadGateway)
		case state == doorOpen || !isEnvelope:
			proxy.ServeHTTP(w, req)
		case state == doorRefuses:
			http.Error(w, `{"error":"no letters","code":"policy_rejected"}`, http.StatusForbidden)
		default:
			if state != doorBlocked {
				proxy.ServeHTTP(httptest.NewRecorder(), req)
			}
			if state != doorMute {
				d.stalled <- struct{}{}
				<-req.Context().Done()
			}
			panic(http.ErrAbortHandler)
		}
	}))
	t.Cleanup(d.Close)
	return d
}

func (d *door) set(state doorState) { d.state.Store(int32(state)) }

// interrupted runs a command until it stalls at a door, ends it with a signal, and returns its standard error.
func (p *penPal) interrupted(t testing.TB, d *door, signal syscall.Signal, args ...string) string {
	t.Helper()
	cmd, said := p.command(args...), &output{}
	cmd.Stderr = said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case <-d.stalled:
	case err := <-ended:
		t.Fatalf("%.40q has ended with %v before it reached the relay: %s", args, err, said)
	}
	cmd.Process.Signal(signal)
	select {
	case <-ended:
	case <-time.After(10 * time.Second): // a test that runs under nohup passes on that SIGHUP is ignored
		cmd.Process.Kill()
		<-ended
	}
	return said.String()
}

// says runs a command, checks its exit code and that its standard error has each of the texts, and returns that.
func (p *penPal) says(t testing.TB, code int, args []string, texts ...string) string {
	t.Helper()
	_, stderr, got := outcomeOf(t, p.command(args...))
	for _, text := range texts {
		if !strings.Contains(stderr, text) {
			t.Errorf("%.40q says %q, want %q", args, stderr, text)
		}
	}
	if got != code {
		t.Fatalf("%.40q exits with %d, want %d: %s", args, got, code, stderr)
	}
	return stderr
}

// letters returns the files in the person's outboxes.
func (p *penPal) letters(t testing.TB) []string {
	t.Helper()
	files, err := filepath.Glob(p.path("*.mail/outbox/*"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// age lets time pass for the letters in the person's outboxes.
func (p *penPal) age(t testing.TB, d time.Duration) {
	t.Helper()
	for _, file := range p.letters(t) {
		if filepath.Ext(file) != "" {
			continue
		}
		var slot *outbox.Slot
		var err error
		eventually(t, time.Minute, func() (bool, string) {
			slot, err = outbox.Outbox(filepath.Dir(file)).Lock(filepath.Base(file))
			return err == nil, fmt.Sprint(err)
		})
		if l, envelope, err := slot.Load(); err == nil { // another command may have removed it
			if l.Since = l.Since.Add(-d); l.MayHaveArrived() {
				l.Posted = l.Posted.Add(-d)
			}
			if err := cmp.Or(slot.Save(l, envelope), slot.Update(l)); err != nil {
				t.Error(err)
			}
		}
		slot.Unlock()
	}
}
