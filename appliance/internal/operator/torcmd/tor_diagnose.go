package torcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/network/torrc"
	"github.com/holdmail/holdmail/appliance/internal/operator/torhost"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/clock"
)

// explainTimeout adds the likely reason to err, the last error before a timeout.
func (s Setup) explainTimeout(ctx context.Context, site *Site, err error) error {
	command := "sudo apt update && sudo apt install tor"
	if installed.How() == status.Container {
		command = "see docs/docker.md#run-an-onion-relay"
	}
	update := "if that does not help, update Tor (" + command + "), because its network drops old versions"
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case torhost.Offline():
		return fmt.Errorf("timed out after %d seconds: %w; this machine has no network: connect it, then run holdmail tor --test; %s", s.Wait, err, update)
	case torhost.ClockWrong(site.log(ctx)):
		return fmt.Errorf("this machine's clock is wrong, so Tor does not start: set it (timedatectl), then restart Tor (sudo systemctl restart tor); %w", err)
	case !(clock.System{}).Synced():
		return fmt.Errorf("timed out after %d seconds: %w; this machine's clock is not synchronised, and Tor does not start if it is wrong: see timedatectl; %s", s.Wait, err, update)
	case installed.How() == status.Container:
		return fmt.Errorf("timed out after %d seconds: %w; see Tor's log (docker logs CONTAINER), and try restarting its container; %s", s.Wait, err, update)
	default:
		return fmt.Errorf("timed out after %d seconds: %w; see Tor's log (sudo journalctl -u %s), and try restarting Tor (sudo systemctl restart tor); %s", s.Wait, err, site.unitName(), update)
	}
}

// checkSocks is torhost.CheckSocks with a remedy.
func checkSocks(address string) error {
	err := torhost.CheckSocks(address)
	if err == nil {
		return nil
	}
	start := "sudo systemctl enable --now tor"
	if how := installed.How(); how == status.Container {
		start = how.Service("restart")
	}
	return fmt.Errorf("%w: start Tor (%s), or set its port with --socks", err, start)
}

// checkTarget is torhost.CheckTarget with a remedy.
func (s Setup) checkTarget(target string, tor torhost.User) error {
	err := torhost.CheckTarget(target, tor)
	if _, unreached := errors.AsType[*net.OpError](err); unreached {
		return fmt.Errorf("%w: start it (%s)", err, s.Candidates().How().Service("restart"))
	}
	return err
}

// log returns the last lines of Tor's log, or "" if it cannot be read.
func (s *Site) log(ctx context.Context) string {
	if file := cmp.Or(s.inForce.LogFile, torrc.LogFile(s.text())); file != "" {
		out, _ := exec.CommandContext(ctx, "tail", "-n", "500", "--", file).Output()
		return string(out)
	}
	if !s.managed() {
		return ""
	}
	out, _ := exec.CommandContext(ctx, "journalctl", "--boot", "--no-pager", "--output=cat", "--lines=500", "--unit="+s.unitName(), "--unit=tor").Output()
	return string(out)
}
