//go:build linux

package installed

import (
	"context"
	"os/exec"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
)

// DropIn is the file name of a drop-in, which adds lines to a unit.
type DropIn string

// The drop-ins that holdmail and its installers write. All but the last two belong to the relay's service.
const (
	DataDropIn       DropIn = "data.conf"                   // lets the relay use a folder on another disk
	PrivateDropIn    DropIn = "private.conf"                // leaves its data in PrivateFolder
	PortsDropIn      DropIn = "ports.conf"                  // lets it open a port below 1024
	TorDropIn        DropIn = "tor.conf"                    // gives its onion socket to Tor's group
	OperatorDropIn   DropIn = "operator.conf"               // lets the user who installed it ask it without sudo
	RetriesDropIn    DropIn = "retries.conf"                // has lines that only a newer systemd knows
	RestoredDropIn   DropIn = "restored.conf"               // contains what a restore has recovered from the owner's drop-ins
	UnfinishedDropIn DropIn = relaydoctor.UnfinishedRestore // keeps it from starting with a part of a backup
	TakeoverDropIn   DropIn = "takeover.conf"               // keeps it from starting with a part of a user's relay
	NightlyDropIn    DropIn = "whole.conf"                  // belongs to holdmail-backup, and sorts after override.conf, which may have an older command
	ScriptsDropIn    DropIn = "00-scripts.conf"             // belongs to holdmail-pull, and sorts before the owner's drop-ins
)

// dropIns lists them all, and says which ones are generated again on another machine.
var dropIns = map[DropIn]struct{ generated bool }{
	DataDropIn:       {generated: true},
	PrivateDropIn:    {generated: true},
	PortsDropIn:      {generated: true},
	TorDropIn:        {generated: true},
	OperatorDropIn:   {generated: true},
	RetriesDropIn:    {generated: true},
	RestoredDropIn:   {},
	UnfinishedDropIn: {},
	TakeoverDropIn:   {generated: true},
	NightlyDropIn:    {},
	ScriptsDropIn:    {},
}

// IsGenerated reports whether a new machine gets the drop-in from the installer or from the settings, so that a backup
// does not need it.
func (d DropIn) IsGenerated() bool { return dropIns[d].generated }

// DropInsFor returns the drop-ins that follow from the settings alone. The text is "" for one that they do not need.
func (r Relay) DropInsFor(c config.Config) map[DropIn]string {
	texts := map[DropIn]string{}
	if r.Kind == OfSystem && r.HasService() {
		texts[PortsDropIn] = portsText(c)
	}
	return texts
}

func portsText(c config.Config) string {
	if c.Port >= 1024 && (c.HTTPS.ChallengePort == 0 || c.HTTPS.ChallengePort >= 1024) {
		return ""
	}
	return "# By holdmail config, for a port below 1024\n[Service]\n" +
		"AmbientCapabilities=CAP_NET_BIND_SERVICE\nCapabilityBoundingSet=CAP_NET_BIND_SERVICE\nPrivateUsers=no\n"
}

// WantsMount returns lines for the end of a drop-in, with which each start first tries to mount a disk. systemd does not
// try a failed mount again by itself. The start goes on if the mount fails or has no unit, so that the program can report
// the missing disk: Requires= and RequiresMountsFor= would end it in silence.
func WantsMount(ctx context.Context, disk string) string {
	out, err := exec.CommandContext(ctx, "systemd-escape", "--path", "--suffix=mount", "--", disk).Output()
	mount := strings.TrimSpace(string(out))
	if err != nil || mount == "-.mount" { // the path is too long for a unit, or it is /
		return ""
	}
	return "[Unit]\nWants=" + mount + "\nAfter=" + mount + "\n"
}
