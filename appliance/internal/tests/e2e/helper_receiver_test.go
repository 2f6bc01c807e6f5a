//go:build slow

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// receiver is the program on the home computer that handles webhooks: receiver.mjs.
// The libraries of the senders check the signatures in it.
type receiver struct {
	process
	URL     string // http://127.0.0.1:port
	journal string // the file that lists the handled requests

	offset int64     // how far the journal was read
	read   []handled // its entries so far
}

// startReceiver starts a receiver with an empty journal.
func startReceiver(t testing.TB) *receiver {
	t.Helper()
	installClients(t)
	port, node := porttest.Reserved(t), program(t, "node")
	r := &receiver{URL: "http://127.0.0.1:" + port, journal: filepath.Join(t.TempDir(), "journal")}
	r.command = func() *exec.Cmd {
		cmd := exec.Command(node, "receiver.mjs")
		cmd.Env = append(os.Environ(), "PORT="+port, "JOURNAL="+r.journal)
		return cmd
	}
	r.start(t)
	return r
}

// start starts the receiver and returns once it listens.
func (r *receiver) start(t testing.TB) {
	t.Helper()
	r.spawn(t)
	eventually(t, time.Minute, func() (bool, string) {
		r.alive(t)
		conn, err := net.Dial("tcp", r.URL[len("http://"):])
		if err != nil {
			return false, err.Error()
		}
		return conn.Close() == nil, ""
	})
}

// close makes the receiver answer each request with 404, until open is called.
func (r *receiver) close(t testing.TB) {
	t.Helper()
	if err := os.WriteFile(r.journal+".closed", nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

// open ends the effect of close, and returns how many requests were answered with 404 so far.
func (r *receiver) open(t testing.TB) (refused int64) {
	t.Helper()
	if err := os.Remove(r.journal + ".closed"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return r.refused(t)
}

// refused returns how many requests were answered with 404 so far.
func (r *receiver) refused(t testing.TB) int64 {
	t.Helper()
	stat, err := os.Stat(r.journal + ".refusals")
	if errors.Is(err, fs.ErrNotExist) {
		return 0
	}
	if err != nil {
		t.Fatal(err)
	}
	return stat.Size()
}

// handled is one request as the receiver got it.
type handled struct {
	ID          string // Holdmail-Delivery-Id
	Repeat      string // Holdmail-Repeat
	WaitedFrom  string // Holdmail-Received-At
	OriginalURL string // Holdmail-Original-Url
	Number      string // Test-Number, of a message of senders.mjs
	Held        bool   // the receiver held back its first answer

	Method  string
	URL     string // path and query as received
	Headers [][2]string
	Size    int
	SHA256  string
	Scheme  string // of the signature; "" without one
	Trusted bool   // the sender's library accepts the signature
}

// handled returns all requests that the receiver has handled since the test began,
// in order. Only the test's own goroutine may call it.
func (r *receiver) handled(t testing.TB) []handled {
	t.Helper()
	journal, err := os.Open(r.journal)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	defer journal.Close()
	more, err := io.ReadAll(io.NewSectionReader(journal, r.offset, 1<<30))
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(more) {
		if !bytes.HasSuffix(line, []byte("\n")) {
			break // still being written
		}
		var h handled
		if err := json.Unmarshal(line, &h); err != nil {
			t.Fatalf("in the receiver's journal: %v", err)
		}
		r.offset += int64(len(line))
		r.read = append(r.read, h)
	}
	return r.read
}

// await returns the handled requests once there are n. More than n fail the test.
func (r *receiver) await(t testing.TB, n int) (all []handled) {
	t.Helper()
	countDown(t, 3*time.Minute, func() (int, string) { // longer than a lease
		r.alive(t)
		all = r.handled(t)
		return n - len(all), "too few requests have come:\n" + r.log.String()
	})
	if len(all) > n {
		t.Fatalf("the receiver handled %d requests, want %d; the last: %+v", len(all), n, all[len(all)-1])
	}
	return all
}

// newHomeComputer pairs a home computer with a relay that has the settings env. It
// has no hook yet and does not pull.
func newHomeComputer(t testing.TB, env ...string) *homeComputer {
	t.Helper()
	h := pairedHome(t, nil, env...)
	h.receiver = startReceiver(t)
	return h
}
