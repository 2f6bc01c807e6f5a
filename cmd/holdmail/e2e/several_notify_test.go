//go:build slow

package e2e

import (
	"fmt"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

func TestOneNotificationFromSeveralRelays(t *testing.T) {
	t.Parallel()
	const interval = 4 * time.Second
	owner, pushes, file := newWallet(t), make(chan push, 10), filepath.Join(t.TempDir(), "owners")
	server := httptest.NewServer(pushService(pushes, ntfy))
	t.Cleanup(server.Close)
	if out, err := exec.Command(binary, "mailbox", "allow", owner.DID, "--notify", server.URL+"/mail", "--file", file).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	relays := startSharing(t, 3, "HOLDMAIL_NOTIFY_INTERVAL=4", "HOLDMAIL_MAILBOXES="+file)
	began := time.Now()
	for i := range 9 {
		mustDeposit(t, relays[i%3], envelope(700, fmt.Sprint(i), owner))
		if i == 0 {
			awaitPush(t, relays[0], pushes)
		}
	}
	intervals := int(time.Since(began) / interval) // that ended between the deposits
	second := awaitPush(t, relays[0], pushes)
	if pause := second.at.Sub(began); pause < interval*9/10 {
		t.Errorf("two calls within %v, want %v", pause, interval)
	}
	time.Sleep(2 * interval)
	if len(pushes) > intervals {
		t.Errorf("another call for no new mail: %+v", <-pushes)
	}
}
