//go:build slow

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
)

// The sizes of a lone deposit that is a record of two blocks in the redo log, and of one that is a commit.
const loggedSize, committedSize = 5_000, 32 << 10

// diskRelay is a relay on a small disk of its own, with its wallets and what they
// know of it.
type diskRelay struct {
	relay   *relay
	wallets []wallet
	ledger  *ledger
	posted  int // deposits of the test's own goroutine
}

// newDiskRelay starts a relay that keeps its file under mount.
func newDiskRelay(t testing.TB, mount string, env ...string) *diskRelay {
	t.Helper()
	c := &diskRelay{relay: newRelay(t, env...), ledger: newLedger()}
	c.relay.Dir = filepath.Join(mount, "data")
	for range 5 {
		c.wallets = append(c.wallets, newWallet(t))
	}
	c.relay.start(t)
	return c
}

// post deposits the n-th envelope of a sender. The wallets take turns as
// recipients.
func (c *diskRelay) post(sender, n, size int) error {
	w := c.wallets[n%len(c.wallets)]
	body := envelope(size, fmt.Sprintf("envelope %d of sender %d", n, sender), w)
	c.ledger.posting(body, sender, n, w)
	ids, err := c.relay.deposit(body)
	if err != nil {
		c.ledger.refused(body, w)
		return fmt.Errorf("depositing %d bytes: %w", size, err)
	}
	return c.ledger.posted(body, ids, w)
}

func (c *diskRelay) mustDeposit(t testing.TB, size int) {
	t.Helper()
	c.posted++
	if err := c.post(0, c.posted, size); err != nil {
		t.Fatalf("%v\n%s", err, c.relay.log)
	}
}

// depositUntilRefused fills the free space inside the file, and checks that the
// refusal reports a full disk.
func (c *diskRelay) depositUntilRefused(t testing.TB, size int) {
	t.Helper()
	for range 5_000 {
		c.posted++
		if err := c.post(0, c.posted, size); err != nil {
			mustReportFullDisk(t, err)
			return
		}
	}
	t.Fatalf("5,000 deposits of %d bytes went onto a full disk", size)
}

// depositMeanwhile deposits from another client until enough is called. The relay
// may refuse for a full disk.
func (c *diskRelay) depositMeanwhile(t testing.TB) (enough func()) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for n := 0; ; n++ {
			select {
			case <-stop:
				return
			default:
			}
			if err := c.post(1, n, 800); err != nil && !mustReportFullDisk(t, err) {
				return
			}
		}
	}()
	return func() { close(stop); <-stopped }
}

// mustReportFullDisk checks that the refusal of a deposit reports a full disk.
func mustReportFullDisk(t testing.TB, err error) bool {
	t.Helper()
	var no *refusal
	ok := errors.As(err, &no) && no.Status == http.StatusServiceUnavailable && no.RetryAfter != ""
	if !ok {
		t.Errorf("on a full disk: %v, want 503 with Retry-After", err)
	}
	return ok
}

// mustBeUnhealthy checks that /health reports why the relay accepts no deposits.
func (c *diskRelay) mustBeUnhealthy(t testing.TB) {
	t.Helper()
	a, err := c.relay.call(http.MethodGet, "/health", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	var said struct {
		Ready  bool
		Reason string
	}
	if err := json.Unmarshal(a.Body, &said); err != nil || a.Status != http.StatusServiceUnavailable || said.Ready || said.Reason == "" {
		t.Errorf("/health on a full disk: %d %s, want 503 with a reason", a.Status, a.Body)
	}
}

// acknowledge removes the n oldest messages, spread over the wallets, with one
// request each.
func (c *diskRelay) acknowledge(t testing.TB, n int) {
	t.Helper()
	share := n / len(c.wallets)
	for _, w := range c.wallets {
		ms, err := c.relay.fetch(w)
		if err != nil {
			t.Fatalf("fetching from a full disk: %v\n%s", err, c.relay.log)
		}
		c.ledger.seen(t, w, ms)
		for _, m := range ms[:share] {
			c.ledger.removing(w, []message{m}, false)
			if removed, err := c.relay.remove(w, m.ID); err != nil || removed != 1 {
				t.Fatalf("acknowledging on a full disk: removed %d, %v\n%s", removed, err, c.relay.log)
			}
			c.ledger.removing(w, []message{m}, true)
		}
	}
}

// removeAll removes all messages of w with one request.
func (c *diskRelay) removeAll(t testing.TB, w wallet, held map[string][]message) {
	t.Helper()
	var ids []string
	for _, m := range held[w.DID] {
		ids = append(ids, m.ID)
	}
	c.ledger.removing(w, held[w.DID], false)
	if removed, err := c.relay.remove(w, ids...); err != nil || removed != len(ids) {
		t.Fatalf("acknowledging on a full disk: removed %d of %d, %v\n%s", removed, len(ids), err, c.relay.log)
	}
	c.ledger.removing(w, held[w.DID], true)
}

func (c *diskRelay) audit(t testing.TB) map[string][]message {
	t.Helper()
	held := c.ledger.audit(t, c.relay, c.wallets...)
	if t.Failed() {
		t.FailNow()
	}
	return held
}

// refused records that the relay refused body.
func (l *ledger) refused(body []byte, to ...wallet) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range to {
		l.entries[keyOf(w, body)].fate = lost
	}
}
