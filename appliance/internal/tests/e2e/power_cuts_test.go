//go:build slow

package e2e

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// TestPowerCuts cuts the power of a relay under load. The disk then has all that was written before
// its last flush, and any part of what was written since. Whatever the relay has answered must still
// be true after the next start. HOLDMAIL_E2E_CUTS is the number of cuts.
func TestPowerCuts(t *testing.T) {
	t.Parallel()
	powerCutsOf(t, sized(12, 100), func(p *poweredRelay, t testing.TB) { p.live(t, 48<<20) })
}

// TestPowerCutsWithSmallChanges is TestPowerCuts for a relay that answers from its redo log. A large change is a commit,
// which syncs the earlier records too, and would hide that they were not synced. The relay is also killed, so that
// some cuts come while it replays the log.
func TestPowerCutsWithSmallChanges(t *testing.T) {
	t.Parallel()
	powerCutsOf(t, sized(4, 100), func(p *poweredRelay, t testing.TB) { p.liveOnSmallChanges(t, sized(2, 6)) })
}

// powerCutsOf cuts the power in the lives of one relay or several.
func powerCutsOf(t *testing.T, cuts int, live func(*poweredRelay, testing.TB)) {
	t.Helper()
	if n := os.Getenv("HOLDMAIL_E2E_CUTS"); n != "" {
		var err error
		if cuts, err = strconv.Atoi(n); err != nil {
			t.Fatalf("HOLDMAIL_E2E_CUTS: %v", err)
		}
	}
	const cutsPerLoad = 100
	for done := 0; done < cuts; done += cutsPerLoad {
		powerCuts(t, seed()+uint64(done), min(cutsPerLoad, cuts-done), live)
	}
}

func powerCuts(t *testing.T, seed uint64, n int, live func(*poweredRelay, testing.TB)) {
	t.Helper()
	failures := try(t, func(t testing.TB) {
		p := newPoweredRelay(t, binary)
		live(p, t)
		rnd := rand.New(rand.NewPCG(seed, 0))
		c := faultdisk.NewCutter(p.disk)
		var checks errgroup.Group
		checks.SetLimit(4)
		for _, at := range slices.Sorted(slices.Values(slices.Concat(
			c.Moments(rnd, n-n/4, 0, c.End()),
			c.Moments(rnd, n/4, p.restart.sent, p.restart.answered),
			p.kills,
		))) {
			content := c.Cut(at, rnd)
			checks.Go(func() error {
				for _, f := range try(t, func(t testing.TB) { p.checkAfter(t, at, content) }) {
					t.Errorf("after a power cut at %d of %d: %s", at, c.End(), f)
				}
				return nil
			})
		}
		checks.Wait()
		t.Logf("%d power cuts among %d writes and flushes; %d messages and webhooks; %d OpenPayload envelopes, and %d sets",
			n+len(p.kills), c.End(), len(p.history.items), p.parcels.history.countAccepted(), len(p.parcels.sets))
	})
	if len(failures) > 0 {
		t.Fatal(strings.Join(failures, "\n"))
	}
}

// checkAfter starts the relay on what a power cut has left of its disk, and compares it with what its
// clients know.
func (p *poweredRelay) checkAfter(t testing.TB, cut int, content faultdisk.Content) {
	t.Helper()
	p.checkDisk(t, cut, content.Mount(t))
}

// checkDisk is checkAfter for a folder that stands for the disk.
func (p *poweredRelay) checkDisk(t testing.TB, cut int, disk string) {
	t.Helper()
	after := *p
	after.relay = newRelay(t, p.settings...)
	after.Dir = filepath.Join(disk, "data")
	after.checkBackups(t, cut)
	awaitForwarded := after.expectForwarded(t, cut)
	after.start(t)
	for _, c := range p.spent {
		if c.at <= cut {
			mustRefuseChallenge(t, after.relay, p.wallets[0], c.text)
		}
	}
	p.history.compare(t, cut, after.contents(t))
	if p.registered <= cut {
		p.parcels.audit(t, after.relay, cut)
	}
	if !t.Failed() { // it would wait long for lost mail
		awaitForwarded()
	}
	after.kill(t)
	checkRecount(t, after.relay)
	left, err := filepath.Glob(filepath.Join(after.Dir, "*.new-*"))
	if left = slices.DeleteFunc(left, isUnfinishedByCommand); len(left) > 0 || err != nil {
		t.Errorf("the next start has left %v, %v", left, err)
	}
}

// isUnfinishedByCommand reports whether a file is the new version of one that a command writes, such as backup. The
// relay must not remove it, because the command may still run.
func isUnfinishedByCommand(path string) bool {
	return slices.ContainsFunc(relayfile.All(), func(f relayfile.File) bool {
		return !f.ByRelay && strings.HasPrefix(filepath.Base(path), "."+f.Name+".new-")
	})
}

// checkBackups checks that every backup that has a name is complete.
func (p *poweredRelay) checkBackups(t testing.TB, cut int) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(p.backups(), "holdmail-*.db"))
	if err != nil {
		t.Fatal(err)
	}
	if len(files) == 0 && p.backedUp <= cut {
		t.Error("all backups are gone")
	}
	for _, file := range files {
		if err := os.Rename(file, filepath.Join(p.backups(), "holdmail.db")); err != nil {
			t.Fatal(err)
		}
		checkRecount(t, &relay{Dir: p.backups()})
	}
}

// contents returns the keys of all messages and deliveries, and of the policy of the ruler.
func (p *poweredRelay) contents(t testing.TB) (keys []messageKey) {
	t.Helper()
	if revision := p.revision(t); revision > 0 {
		keys = append(keys, revisionKey(revision))
	}
	for _, w := range p.wallets {
		mail, err := p.fetch(w)
		if err != nil {
			t.Fatalf("fetching: %v\n%s", err, p.log)
		}
		for _, m := range mail {
			keys = append(keys, keyOf(w, m.Message))
		}
	}
	for {
		waiting, err := p.nextDeliveries()
		if err != nil {
			t.Fatalf("fetching deliveries: %v\n%s", err, p.log)
		}
		if len(waiting) == 0 {
			return keys
		}
		for _, d := range waiting {
			keys = append(keys, messageKey{did: d.Hook})
		}
	}
}
