//go:build slow

package e2e

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// TestPowerCutsDuringAMigration cuts the power while mail moves from a Redis server to a file. The next run completes
// the file. Once the server begins to lose its mail, the file has everything, and keeps it.
func TestPowerCutsDuringAMigration(t *testing.T) {
	t.Parallel()
	const messages = 1_600 // are removed in four steps
	m := &redisToDisk{disk: faultdisk.NewRecorded(t), server: startRedis(t, "--appendonly", "no"), owner: newWallet(t)}
	for n := range messages {
		packed := envelope(600+n%10*500, fmt.Sprint("envelope ", n), m.owner)
		fileAsReference(t, m.server, m.owner, packed)
		m.want = append(m.want, string(packed))
	}
	r, migrate := newRelay(t), []string{"migrate", "--from", m.server.URL, "--to", filepath.Join(m.disk.Dir, "data")}
	mustRun(t, r.command(migrate...))
	m.cutPower(t, sized(2, 8), 0)

	remove := r.command(append(migrate, "--remove-source")...)
	if err := remove.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, func() (bool, string) {
		keys, _ := m.server.Do(t, "DBSIZE").(int64)
		return keys < messages, "the server still has all mail"
	})
	removing := m.disk.Now()
	remove.Process.Kill()
	remove.Wait()
	t.Logf("%v keys are left at the server", m.server.Do(t, "DBSIZE"))
	m.cutPower(t, sized(1, 4), removing)
}

// redisToDisk is a migration from a Redis server to a recorded disk.
type redisToDisk struct {
	disk   *faultdisk.Recorded
	server *redistest.Server
	owner  wallet
	want   []string // the envelopes
}

// cutPower cuts the power n times after a position of the record, and migrates again.
func (m *redisToDisk) cutPower(t *testing.T, n, from int) {
	t.Helper()
	rnd := rand.New(rand.NewPCG(seed(), 0))
	c := faultdisk.NewCutter(m.disk)
	for _, at := range c.Moments(rnd, n, from, c.End()) {
		content := c.Cut(at, rnd)
		for _, f := range try(t, func(t testing.TB) { m.checkAfter(t, content) }) {
			t.Errorf("after a power cut at %d of %d: %s", at, c.End(), f)
		}
	}
}

func (m *redisToDisk) checkAfter(t testing.TB, content faultdisk.Content) {
	t.Helper()
	r := newRelay(t)
	r.Dir = filepath.Join(content.Mount(t), "data")
	mustRun(t, r.command("migrate", "--from", m.server.URL, "--to", r.Dir))
	if totals := checkRecount(t, r); totals.Messages != int64(len(m.want)) {
		t.Errorf("the file has %d messages; want %d", totals.Messages, len(m.want))
	}
	r.start(t)
	wantEnvelopes(t, r, m.owner, m.want)
	r.kill(t)
}
