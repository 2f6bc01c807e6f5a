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

// Both owners get mail at one relay all the time. Ann fetches hers at the other, so only the calls for Bob back off.
func TestAFetchEndsTheBackOffAtAnotherRelay(t *testing.T) {
	t.Parallel()
	ann, bob, file := newWallet(t), newWallet(t), filepath.Join(t.TempDir(), "owners")
	notify := func(owner wallet) chan push {
		pushes := make(chan push, 100)
		server := httptest.NewServer(pushService(pushes, ntfy))
		t.Cleanup(server.Close)
		if out, err := exec.Command(binary, "mailbox", "allow", owner.DID, "--notify", server.URL+"/mail", "--file", file).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return pushes
	}
	forAnn, forBob := notify(ann), notify(bob)
	relays := startSharing(t, 2, "HOLDMAIL_NOTIFY_INTERVAL=1", "HOLDMAIL_MAILBOXES="+file)
	for i, calls := 0, 0; calls < len(forBob)+3; i++ {
		if len(forBob) == 7 { // after pauses of 1 to 32 seconds
			t.Fatalf("%d calls for the mailbox that is fetched, and 7 for the other", calls)
		}
		for _, owner := range []wallet{bob, ann} {
			mustDeposit(t, relays[0], envelope(700, fmt.Sprint(i), owner))
		}
		select {
		case <-forAnn:
			calls++
			if _, err := relays[1].fetch(ann); err != nil {
				t.Fatal(err)
			}
		case <-time.After(500 * time.Millisecond):
		}
	}
}
