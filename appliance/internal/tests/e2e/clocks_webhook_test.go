//go:build slow

package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestWebhookOfTenDaysArrivesWithTheSettingThatRelayAndDoctorName(t *testing.T) {
	t.Parallel()
	const setting = "HOLDMAIL_PULL_MAX_AGE=30d"
	h := newHomeComputer(t, "HOLDMAIL_HOOK_TTL=30d")
	clock := moveToBoard(t, h.relay)
	clock.set(t, time.Now().Add(-10*24*time.Hour), true)
	h.relay.start(t)
	h.relay.logs(t, setting)
	path := h.addHook(t, "door")
	pullOnce := func() { h.run(t, "pull", "--once", "--relay", h.relay.URL, "--to", h.receiver.URL) }
	h.register(t, path) // a poll would tell the relay today's date
	h.wantDoctor(t, "keeps deliveries for 30d", setting)

	h.deliver(t, path, "ring")
	clock.pass(t, 10*24*time.Hour)
	pullOnce()
	h.wantDoctor(t, "older than 7d: 1", setting)

	if err := os.WriteFile(filepath.Join(filepath.Dir(h.key()), "pull.env"), []byte(setting+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	pullOnce()
	h.receiver.await(t, 1)
}
