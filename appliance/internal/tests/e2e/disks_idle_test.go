//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

func TestAnIdleRelayWritesNoRedoLog(t *testing.T) {
	t.Parallel()
	h := newHomeComputer(t)
	h.addHook(t, "sms")
	wantLog := func(after string, want bool) {
		t.Helper()
		if got := hasRedoLog(t, h.relay); got != want {
			t.Errorf("after %s, the file has a redo log: %t, want %t", after, got, want)
		}
	}
	h.relay.start(t)
	wantLog("the first start", false)
	h.pollInVain(t) // registers the hook, which is a change
	h.relay.stop(t)
	wantLog("a stop", false)
	h.relay.start(t)
	h.pollInVain(t)
	wantLog("a later start, and polls", false)
	h.pollAfterHours(t)
	wantLog("a poll whose time is saved", false)

	for _, text := range []string{"begins the log", "waits for it"} {
		depositText(t, h.relay, text, newWallet(t))
	}
	wantLog("deposits", true)
}

// hasRedoLog looks at a copy of the file, because the relay has its lock.
func hasRedoLog(t *testing.T, r *relay) (has bool) {
	t.Helper()
	changeBolt(t, bytesOfFile(t, filepath.Join(r.Dir, "holdmail.db")), pages.Size, func(tx *bbolt.Tx) error {
		has = tx.Bucket([]byte("redo")) != nil
		return nil
	})
	return has
}

// pollInVain asks for webhooks and for mail, of which the relay has none.
func (h *homeComputer) pollInVain(t *testing.T) {
	t.Helper()
	for range 3 {
		h.run(t, "pull", "--once", "--relay", h.relay.URL, "--to", h.receiver.URL)
		wantEnvelopes(t, h.relay, newWallet(t), nil)
	}
}

// pollAfterHours makes a poll whose time the relay saves, which it does once in an hour.
func (h *homeComputer) pollAfterHours(t *testing.T) {
	t.Helper()
	path := fmt.Sprint("/relay/v1/next?wait=0&now=", time.Now().Add(2*time.Hour).UnixMilli())
	wantType(t, h.relay.send(t, request{Method: http.MethodGet, Path: path, Header: header("Authorization", "Bearer "+h.token(t))}), http.StatusOK)
}
