//go:build slow

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// TestDiskErrorAtEachStepOfACommit makes one operation of a commit or of a record fail. The relay says so, opens its
// file again, and goes on with all acknowledged mail.
func TestDiskErrorAtEachStepOfACommit(t *testing.T) {
	t.Parallel()
	for _, step := range []struct {
		name    string
		fail    faultdisk.Operation
		n, size int
		restart bool // the first change after a start is a commit, however small
	}{
		{"the first page", faultdisk.Write, 1, 800, true},
		{"the last page", faultdisk.Write, 4, 800, true},
		{"the sync of the pages", faultdisk.Sync, 1, 800, true},
		{"the sync of the meta page", faultdisk.Sync, 2, 800, true},
		{"the first block of a record", faultdisk.Write, 1, loggedSize, false},
		{"the last block of a record", faultdisk.Write, 2, loggedSize, false},
		{"the sync of a record", faultdisk.Sync, 1, loggedSize, false},
		{"a page after records", faultdisk.Write, 4, committedSize, false},
		{"the sync of the pages after records", faultdisk.Sync, 1, committedSize, false},
		{"the sync of the meta page after records", faultdisk.Sync, 2, committedSize, false},
	} {
		t.Run(step.name, func(t *testing.T) {
			t.Parallel()
			folder := faultdisk.NewFolder(t)
			c := newDiskRelay(t, folder.Dir)
			for range 20 {
				c.mustDeposit(t, 800)
			}
			if step.restart {
				c.relay.stop(t)
				c.relay.start(t)
			}
			spent := challenge(t, c.relay)
			if _, err := c.relay.fetchWith(c.wallets[0], spent); err != nil {
				t.Fatal(err)
			}
			live := challenge(t, c.relay)
			folder.FailOnce("data/holdmail.db", step.fail, step.n)
			c.mustFail(t, step.size)
			c.relay.await(t, http.StatusOK) // a deposit waits for the repair only two seconds
			c.mustDeposit(t, 800)
			if _, err := c.relay.fetchWith(c.wallets[0], live); err != nil {
				t.Errorf("a challenge from before the error: %v", err)
			}
			if _, err := c.relay.fetchWith(c.wallets[0], spent); err == nil {
				t.Error("a challenge works a second time")
			}
			c.audit(t)
			c.stopAndCheckIn(t, folder.Below)
		})
	}
}

// TestDiskFailsForAWhile makes everything fail, as when a USB disk is reset. The relay answers until the
// disk is back, and then goes on by itself.
func TestDiskFailsForAWhile(t *testing.T) {
	t.Parallel()
	folder := faultdisk.NewFolder(t)
	c := newDiskRelay(t, folder.Dir)
	for range 20 {
		c.mustDeposit(t, 64<<10)
		c.mustDeposit(t, 800) // the last of these is only in the redo log
	}
	folder.Fail(func(o faultdisk.Operation) bool { return o != faultdisk.Read })
	c.mustFail(t, 800)
	c.audit(t) // the mail can still be read
	folder.Fail(func(faultdisk.Operation) bool { return true })
	folder.Forget(t)
	for _, w := range c.wallets {
		if ms, err := c.relay.fetch(w); err == nil {
			t.Errorf("%d messages were read from a disk that does not answer", len(ms))
		}
	}
	c.mustFail(t, 800)
	c.mustBeUnhealthy(t)
	folder.Repair()
	c.relay.await(t, http.StatusOK)
	c.mustDeposit(t, 800)
	c.audit(t)
	c.mustHaveNoPanic(t)
	c.stopAndCheckIn(t, folder.Below)
}

// TestFileCannotGrow makes it impossible to extend the database. The relay refuses mail for which the file has no
// space, still removes mail, and goes on when the file can grow.
func TestFileCannotGrow(t *testing.T) {
	t.Parallel()
	folder := faultdisk.NewFolder(t)
	c := newDiskRelay(t, folder.Dir)
	folder.Fail(func(o faultdisk.Operation) bool { return o == faultdisk.Grow })
	c.depositUntilRefused(t, 64<<10)
	c.mustBeUnhealthy(t)
	if out, _ := c.relay.command("doctor", "relay").CombinedOutput(); !strings.Contains(string(out), "cannot grow: input/output error") {
		t.Errorf("doctor says:\n%s\nwant the error of the disk", out)
	}
	c.acknowledge(t, 5)
	folder.Repair()
	for range 10 {
		c.mustDeposit(t, 64<<10)
	}
	c.audit(t)
	c.stopAndCheckIn(t, folder.Below)
}

// mustFail deposits an envelope while the disk fails. The relay must not acknowledge it. It may have kept it.
func (c *diskRelay) mustFail(t testing.TB, size int) {
	t.Helper()
	c.posted++
	w := c.wallets[0]
	body := envelope(size, fmt.Sprint("envelope on a failing disk ", c.posted), w)
	c.ledger.posting(body, 0, c.posted, w)
	_, err := c.relay.deposit(body)
	c.mustBeUnavailable(t, err)
}

// mustBeUnavailable fails the test unless err is the answer of a relay that cannot use its disk now.
func (c *diskRelay) mustBeUnavailable(t testing.TB, err error) {
	t.Helper()
	if r, ok := errors.AsType[*refusal](err); !ok || r.Status != http.StatusServiceUnavailable || r.RetryAfter == "" {
		t.Fatalf("a deposit on a failing disk: %v; want 503 with Retry-After\n%s", err, c.relay.log)
	}
}

// mustHaveNoPanic fails the test if the log has a stack trace.
func (c *diskRelay) mustHaveNoPanic(t testing.TB) {
	t.Helper()
	if log := c.relay.log.String(); strings.Contains(log, "goroutine ") {
		t.Errorf("the log has a stack trace:\n%s", log)
	}
}

// stopAndCheckIn stops the relay, and checks its database under mount.
func (c *diskRelay) stopAndCheckIn(t testing.TB, mount string) {
	t.Helper()
	c.relay.stop(t)
	c.relay.Dir = filepath.Join(mount, "data")
	checkFile(t, c.relay, c.ledger)
}
