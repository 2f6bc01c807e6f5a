//go:build slow

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// TestRemoveWorksOnAFullDisk fills the disk to its last byte. The relay refuses
// deposits, loses no acknowledged message, and still removes messages: that never
// needs space that other programs can take.
func TestRemoveWorksOnAFullDisk(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Fatal("this test mounts small filesystems and needs root")
	}
	for _, disk := range []struct {
		name  string
		mount func(t testing.TB) string
	}{
		{"ext4", mountExt4},
		{"tmpfs", mountTmpfs},
	} {
		t.Run(disk.name, func(t *testing.T) {
			t.Parallel()
			fullDisk(t, disk.mount(t))
		})
	}
}

func fullDisk(t *testing.T, mount string) {
	c := newDiskRelay(t, mount, "HOLDMAIL_DISK_FLOOR=0")
	filler := filepath.Join(mount, "other program")
	for range 1_200 {
		c.mustDeposit(t, 800)
	}
	for range 20 {
		c.mustDeposit(t, 256<<10)
	}
	fill(t, filler)
	c.depositUntilRefused(t, 64<<10)
	c.depositUntilRefused(t, 800)
	c.mustBeUnhealthy(t)

	for range 5 {
		c.acknowledge(t, 100)
		fill(t, filler)
		c.depositUntilRefused(t, 800) // fills the freed space again
	}
	c.relay.kill(t)
	c.relay.launch(t)
	enough := c.depositMeanwhile(t)
	for range 5 {
		c.acknowledge(t, 100)
		fill(t, filler)
	}
	enough()
	challenge(t, c.relay) // the stop must store it on a full disk
	c.relay.stop(t)
	c.relay.launch(t)
	held := c.audit(t)
	c.removeAll(t, c.wallets[0], held)
	c.audit(t)

	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	c.relay.await(t, http.StatusOK)
	c.mustDeposit(t, 800)
	c.mustDeposit(t, 256<<10)
	c.audit(t)
	c.relay.stop(t)
	checkFile(t, c.relay, c.ledger)
}

// Deposits stop before they use the disk space that the operator reserves for other
// programs.
func TestDepositsLeaveTheDiskFloorFree(t *testing.T) {
	t.Parallel()
	mount := mountTmpfs(t)
	c := newDiskRelay(t, mount, "HOLDMAIL_DISK_FLOOR=32mb")
	filler := filepath.Join(mount, "other program")
	if err := os.WriteFile(filler, make([]byte, 20<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	c.depositUntilRefused(t, 64<<10)
	c.depositUntilRefused(t, 800)
	c.mustBeUnhealthy(t)
	var disk syscall.Statfs_t
	if err := syscall.Statfs(mount, &disk); err != nil {
		t.Fatal(err)
	}
	if free := int64(disk.Bavail) * int64(disk.Frsize); free < 32<<20 {
		t.Errorf("deposits left %d bytes free, want at least 32 MiB", free)
	}
	c.acknowledge(t, 10)
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	c.relay.await(t, http.StatusOK)
	c.mustDeposit(t, 256<<10)
	c.audit(t)
}
