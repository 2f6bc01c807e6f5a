//go:build linux

package installed

import (
	"os"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
)

// How returns how the relay is installed, as far as its files show that. A running relay reports it in its status.
func (r Relay) How() status.Installation {
	switch service := r.HasService(); {
	case service && r.Kind == OfUser:
		return status.UserService
	case service:
		return status.SystemService
	case container.Inside() || InContainer():
		return status.Container
	case r.Kind == Other && r.File == os.Getenv(relayfile.SettingsVariable) && !SystemdRuns():
		return status.ByHand
	case r.Kind == Other, r.Kind == OfSystem && !isRoot(): // a bare holdmail serve would lack these settings
		return ""
	case SystemdRuns() && (r.Kind == OfSystem || !paths.Exists(r.File)): // it may have a unit with another name
		return ""
	}
	return status.ByHand
}

// How returns how the relay that advice should name is installed.
func (c Candidates) How() status.Installation { return c.advised().How() }

// advised prefers a service, because a relay that is started beside one takes its port and hides mail from it.
func (c Candidates) advised() Relay {
	for _, r := range c.installations() {
		if r.HasService() {
			return r
		}
	}
	return c.Installation()
}

func ofEnvironment() Candidates { return Find(os.Getenv(relayfile.SettingsVariable), Stores{}) }

// How returns how the relay that the environment means is installed.
func How() status.Installation { return ofEnvironment().How() }

// HowAt is like How for the relay at a URL, and returns "" for another machine. A tunnel or a container's host may be
// behind loopback, so that counts as this machine only if a service exists, or this user runs a relay.
// An empty URL stands for loopback.
func HowAt(url string) status.Installation {
	if url != "" && status.KindOf(url) != status.ThisMachine {
		return ""
	}
	c := ofEnvironment()
	r := c.advised()
	if r.HasService() {
		return r.How()
	}
	if slices.ContainsFunc(c.byHand().Sockets(), paths.Exists) || r.Kind == OfUser && slices.ContainsFunc(r.Sockets(), paths.Exists) {
		return HowServed("", false)
	}
	return ""
}

// HowServed returns how the relay in this process is installed. file is the settings file that it was given, or "".
func HowServed(file string, bySystemd bool) status.Installation {
	switch r := Find(file, Stores{}).Installation(); {
	case r.How() == status.Container, bySystemd && file != "" && r.HasService():
		return r.How()
	case bySystemd:
		return ""
	}
	return status.ByHand
}
