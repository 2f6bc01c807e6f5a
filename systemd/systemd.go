// Package systemd reports the state of a service to systemd, keeps its listeners open while it
// restarts, and contains the unit files.
//
// It does not know what the service does. Without systemd its functions do nothing.
//
// This package is a part of the program holdmail. To run a relay, begin with
// [github.com/holdmail/holdmail/appliance].
//
// The room systemd may import: no other room.
package systemd

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// Ready reports that the service has started.
func Ready() error { return notify(daemon.SdNotifyReady) }

// Stopping reports that the service is shutting down.
func Stopping() error { return notify(daemon.SdNotifyStopping) }

// Status sets the text that systemctl status shows. Line breaks become spaces.
func Status(text string) error { return notify("STATUS=" + strings.ReplaceAll(text, "\n", " ")) }

// Alive feeds the watchdog. systemd restarts the service if this is not called in time.
func Alive() error { return notify(daemon.SdNotifyWatchdog) }

// Watchdog returns how long the service may go without a call of Alive, or 0 if systemd does not
// watch it.
func Watchdog() time.Duration {
	timeout, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		return 0 // not set by systemd
	}
	return timeout
}

// Managed reports whether systemd wants to know the state of this service.
func Managed() bool { return os.Getenv(notifySocket) != "" }

// notifySocket is the variable with the path of systemd's socket.
const notifySocket = "NOTIFY_SOCKET"

// notify sends state to systemd. It does nothing without systemd.
func notify(state string) error {
	if _, err := daemon.SdNotify(false, state); err != nil {
		return fmt.Errorf("notifying systemd: %w", err)
	}
	return nil
}
