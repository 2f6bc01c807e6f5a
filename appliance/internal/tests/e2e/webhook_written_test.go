//go:build slow

package e2e

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The home side in docs/examples hands over what the sender sent, and passes on the answer.
// If it is killed, it loses nothing, and hands over nothing again that the program has
// accepted.
func TestHomeSideInTheManual(t *testing.T) {
	t.Parallel()
	h := newHomeComputer(t)
	const path = "/hooks/written-by-others"
	h.command = func() *exec.Cmd {
		return exec.Command(program(t, "node"), "../../../../docs/examples/home.mjs", h.relay.URL, filepath.Base(path), h.receiver.URL+"/in", h.key())
	}
	h.relay.start(t)
	h.start(t, path)

	const body = "grüße\xff"
	answered := h.live(t, path+"?a=%20", body)
	all := h.receiver.handled(t)
	got := all[len(all)-1]
	if string(answered.Body) != `{"handled":"`+got.ID+`"}` || answered.Header.Get("Content-Type") != "application/json" {
		t.Errorf("answered %d %s %q, want the program's answer", answered.Status, answered.Header, answered.Body)
	}
	if got.URL != "/in?a=%20" || got.OriginalURL != h.Public+path+"?a=%20" || got.SHA256 != fmt.Sprintf("%x", sha256.Sum256([]byte(body))) {
		t.Errorf("the program got %+v", got)
	}
	h.killWhileHandling(t, path, "")
	h.restoreRelay(t, path)
}

// restoreRelay gives the relay a backup with a delivery that the home side has acknowledged
// since. The receiver does not get it again.
func (h *homeComputer) restoreRelay(t *testing.T, path string) {
	t.Helper()
	h.kill(t)
	h.deliver(t, path, "once")
	h.relay.stop(t)
	database := filepath.Join(h.relay.Dir, "holdmail.db")
	backup, err := os.ReadFile(database)
	if err != nil {
		t.Fatal(err)
	}
	h.relay.start(t)
	h.spawn(t)
	h.drained(t)
	handled := len(h.receiver.handled(t))
	h.kill(t)
	h.relay.stop(t)
	if err := os.WriteFile(database, backup, 0o600); err != nil {
		t.Fatal(err)
	}
	h.relay.start(t)
	if depth := h.depth(t); depth != 1 {
		t.Fatalf("%d deliveries are in the backup, want 1", depth)
	}
	h.spawn(t)
	h.drained(t)
	h.receiver.await(t, handled)
}
