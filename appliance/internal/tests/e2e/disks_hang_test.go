//go:build slow

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"
)

// A frozen file system makes every write wait, as a USB disk does that has stalled. The record of the alerts is on it too.
func TestADiskThatHangsGetsOneVerdictAndLosesNothing(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"in a commit": 64 << 10, "in a record": loggedSize} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hangingDisk(t, size)
		})
	}
}

func hangingDisk(t *testing.T, size int) {
	const verdict = "the disk does not answer"
	var posts output
	phone := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(&posts, r.Body) }))
	defer phone.Close()
	disk := mountExt4(t)
	c := newDiskRelay(t, disk, "HOLDMAIL_ALERT_URL="+phone.URL, "HOLDMAIL_DISK_FLOOR=1mb")
	for range 10 {
		c.mustDeposit(t, 800)
	}
	command(t, "fsfreeze", "--freeze", disk)
	thaw := sync.OnceFunc(func() { command(t, "fsfreeze", "--unfreeze", disk) })
	defer thaw()

	for n := range 2 { // the first is in the write that hangs, and may be stored late
		body := envelope(size, fmt.Sprint("envelope on a disk that hangs ", n), c.wallets[0])
		c.posted++
		c.ledger.posting(body, 0, c.posted, c.wallets[0])
		_, err := c.relay.deposit(body)
		c.mustBeUnavailable(t, err)
		if !strings.Contains(err.Error(), verdict) {
			t.Errorf("a sender is told %v, want %q", err, verdict)
		}
	}
	for _, cmd := range []*exec.Cmd{c.relay.command("health"), c.relay.command("doctor", "relay")} {
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), verdict) {
			t.Errorf("%v: %v\n%s\nwant a failure with %q", cmd.Args, err, out, verdict)
		}
	}
	mustRun(t, c.relay.command("health", "--fetch"))
	eventually(t, 2*time.Minute, func() (bool, string) {
		return strings.Contains(posts.String(), verdict), fmt.Sprintf("the alerts are %q, want %q", &posts, verdict)
	})

	thaw()
	c.relay.await(t, http.StatusOK)
	c.mustDeposit(t, 800)
	c.audit(t)
	c.stopAndCheckIn(t, disk)
}
