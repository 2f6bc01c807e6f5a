//go:build linux

package installed

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// read --follow looks for the relay of this machine before each new connection.
func TestTheSettingsAreReadAgainOnlyAfterAChange(t *testing.T) {
	relay := newTestMachine(t, "user").named
	relay.install(t)
	t.Setenv(relayfile.SettingsVariable, Root+relay.file)
	events, err := syscall.InotifyInit1(syscall.IN_NONBLOCK | syscall.IN_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(events)
	synctest.Test(t, func(t *testing.T) {
		look := func() {
			t.Helper()
			time.Sleep(time.Minute)
			OutboundSettings()
			if c, err := Listening(); err != nil || int(c.Port) != relay.port {
				t.Errorf("port %d, %v; want %d", c.Port, err, relay.port)
			}
		}
		look()
		look()
		if _, err := syscall.InotifyAddWatch(events, Root+relay.file, syscall.IN_OPEN); err != nil {
			t.Fatal(err)
		}
		look()
		if n, _ := syscall.Read(events, make([]byte, 1024)); n > 0 {
			t.Error("the file was opened again without a change")
		}
		relay.port *= 10
		relay.install(t)
		look()
	})
}
