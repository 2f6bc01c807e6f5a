package torcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/localtor"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/torhost"
	"github.com/holdmail/holdmail/appliance/status"
)

// The kinds of the differences between Tor's configuration and the relay's settings. Dismissals are stored under them.
const (
	kindRejected  = "torrc-rejected"
	kindKeyLost   = "onion-key-lost"
	kindNotServed = "onion-not-served"
	kindSingleHop = "tor-single-hop"
	kindSocks     = "tor-socks-port"
)

// The kinds of package relaydoctor's findings that Examine refers to.
const (
	kindShowsIP     = "shows-ip-address"
	kindNoProxy     = "tor-unreachable"
	kindUnreachable = "address-unreachable"
	kindUnsaved     = "onion-key-unsaved"
)

// The files of an onion service.
const (
	secretKey = "hs_ed25519_secret_key"
	publicKey = "hs_ed25519_public_key"
)

// problem returns a finding that can be dismissed, because the Tor that serves the relay may be another one.
func problem(kind, do, format string, values ...any) []doctor.Finding {
	return []doctor.Finding{{Text: fmt.Sprintf(format, values...), Do: do, Kind: kind, Key: kind, Optional: true}}
}

func asError(problems []doctor.Finding) error {
	var all []error
	for _, f := range problems {
		all = append(all, errors.New(f.Text+": "+f.Do))
	}
	return errors.Join(all...)
}

// Examine completes doctor's findings for a running relay by the differences between its settings and what is in force at
// the Tor of this machine. It adds nothing about a Tor that runs elsewhere. It may change found.
func Examine(ctx context.Context, t status.Tor, circuits bool, found []doctor.Finding) []doctor.Finding {
	relay := config.Config{OnionName: t.Name, TorProxy: t.Proxy}
	relay.Onion.Listen, relay.Onion.Circuits = t.Listen, circuits
	s := Find(ctx, relay, "")
	s.meansToHide = relaycli.MeansToHide(t)
	return s.complete(found)
}

func (s *Site) complete(found []doctor.Finding) []doctor.Finding {
	if !s.isKnown() {
		return found
	}
	for i, f := range found {
		switch {
		case f.Kind == kindShowsIP && !f.Wrong() && s.inForce.SingleHop:
			found[i].Text = "the relay calls the Internet only through its Tor proxy"
		case f.Kind == kindShowsIP && !f.Wrong() && s.unknown == nil && s.folderOfName() != "":
			found[i].Text = "the relay hides its IP address: it calls the Internet only through Tor"
		case f.Kind == kindUnsaved: // a backup here can have the key
			found[i].Optional = false
			found[i].Do = "run " + installed.How().SetUp("setup --backups FOLDER") + ", or holdmail backup --whole with --recipient; --service-dir names the folder of the key"
		}
	}
	// A cause comes before what it causes, such as an address that does not answer.
	first := slices.IndexFunc(found, func(f doctor.Finding) bool {
		return f.Kind == kindNoProxy || f.Kind == kindShowsIP || f.Kind == kindUnreachable
	})
	if first < 0 {
		first = len(found)
	}
	return slices.Insert(found, first, slices.Concat(s.faults(), s.singleHop(), s.otherProxy())...)
}

// faults returns what keeps Tor from serving the relay, now or after its next start.
func (s *Site) faults() []doctor.Finding { return slices.Concat(s.rejected(), s.lostKey(), s.misled()) }

func (s *Site) rejected() []doctor.Finding {
	r, ok := errors.AsType[*localtor.Rejection](s.unknown)
	if !ok {
		return nil
	}
	return problem(kindRejected, "correct that before Tor is reloaded or restarted", "Tor rejects its configuration in %s (%s)", s.tor.Torrc, r.Reason)
}

// lostKey reports that the folder lacks the key of the name that was given out, unless Tor has it in another folder.
func (s *Site) lostKey() []doctor.Finding {
	_, err := os.Stat(filepath.Join(s.dir, secretKey))
	if s.relay.OnionName == "" || s.HasKey() && !s.hasBrokenKey() || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if _, served := s.service(); err != nil && !served && s.blockDir == "" && !paths.Exists(s.dir) {
		return nil // Tor may run elsewhere
	}
	if dir := s.folderOfName(); dir != "" && !sameFolder(dir, s.dir) {
		return nil
	}
	if err == nil && nameIn(s.dir) == "" {
		return nil // Tor writes the name of the key when it next reads its torrc
	}
	return s.keyIsGone()
}

// keyIsGone says how to get the key back, and how to give the address up.
func (s *Site) keyIsGone() []doctor.Finding {
	dir, write := terminal.ShellWord(s.dir), s.writeCommand()
	back := "sudo mkdir -m 700 " + dir + " && sudo age -d -i RECOVERY-KEY-FILE BACKUP | sudo tar -x --strip-components=1 -C " + dir + " onion && " + write
	if paths.Exists(s.dir) {
		back = "sudo mv -T " + dir + " " + terminal.ShellWord(freePath(s.dir+".replaced-")) + " && " + back
	}
	giveUp := "move that folder away, if it exists, and run " + write + ", which prints a new name for " + installed.How().Command("config set ") + nameSetting + "=<new name>"
	if name := nameIn(s.dir); name != "" && name != s.relay.OnionName {
		giveUp = "run " + installed.How().Command("config set ") + nameSetting + "=" + name
	}
	return problem(kindKeyLost, "take only the key out of a whole backup from before the loss, because holdmail restore would also replace newer mail: "+back+
		" (age is in the package age); or, to give up the old address, which your friends' DIDs may contain, "+giveUp,
		"the key of the relay's address %s is not in %s", s.relay.OnionName, s.dir)
}

// freePath returns prefix with the lowest number that no file has.
func freePath(prefix string) string {
	for n := 1; ; n++ {
		if path := fmt.Sprint(prefix, n); !paths.IsTaken(path) {
			return path
		}
	}
}

// misled reports a service that is not in force, or that does not lead to the relay as the relay expects.
func (s *Site) misled() []doctor.Finding {
	listen := localtor.Dialable(s.relay.Onion.Listen)
	if s.unknown != nil || listen == "" {
		return nil
	}
	service, served := s.service()
	if !served {
		return problem(kindNotServed, "run "+s.writeCommand(), "the configuration in %s has no onion service in %s", s.tor.Torrc, s.dir)
	}
	ours := s.blockDir != "" && sameFolder(s.blockDir, s.dir)
	do := "give that service these lines, and no other for port 80: " + strings.ReplaceAll(strings.TrimSpace(s.wanted().Lines()), "\n", "; ")
	if ours && len(service.Targets) <= 1 {
		do = "run " + s.writeCommand()
	}
	if len(service.Targets) == 0 {
		return problem(kindNotServed, do, "Tor's service in %s has no port 80", s.dir)
	}
	for _, target := range service.Targets {
		switch {
		case target == listen && service.Circuits != s.relay.Onion.Circuits:
			return problem(kindNotServed, do, "Tor's service in %s and the relay disagree: HiddenServiceExportCircuitID haproxy must be set exactly if HOLDMAIL_ONION_CIRCUITS is on", s.dir)
		case target == listen:
		case ours || !s.mayLeadToRelay(target):
			return problem(kindNotServed, do, "Tor's service in %s leads to %s, but the relay listens for Tor at %s", s.dir, target, s.relay.Onion.Listen)
		}
	}
	return nil
}

// mayLeadToRelay reports whether another target in the owner's own lines is the relay's port, or may be a proxy in front of
// the relay. A service with another name than the relay's belongs to the program that listens there.
func (s *Site) mayLeadToRelay(target string) bool {
	isPort := strings.HasSuffix(target, fmt.Sprint(":", s.relay.Port)) // the relay is stopped during a restore
	return s.relay.OnionName != "" && (isPort || torhost.CheckTarget(target, torhost.User{}) == nil)
}

// singleHop is a problem for a relay that is meant to hide, and otherwise only a fact.
func (s *Site) singleHop() []doctor.Finding {
	if !s.inForce.SingleHop {
		return nil
	}
	const text = "the onion address is not hidden: Tor runs in single-hop mode (HiddenServiceSingleHopMode in %s), so every client can learn this machine's IP address"
	if !s.meansToHide {
		return []doctor.Finding{{Text: fmt.Sprintf(text, s.tor.Torrc)}}
	}
	return problem(kindSingleHop, "serve the relay from a Tor without that mode, as docs/tor.md explains; if that is intended, run "+installed.How().Command("doctor --dismiss"), text, s.tor.Torrc)
}

// otherProxy reports a proxy that is not a port of this Tor. That is a problem only if nothing answers there.
func (s *Site) otherProxy() []doctor.Finding {
	proxy := s.relay.TorProxy
	if s.unknown != nil || proxy == "" || slices.Contains(s.inForce.Socks, localtor.Dialable(proxy)) {
		return nil
	}
	text := fmt.Sprintf("%s is %s, which is not a SOCKS port in %s", proxySetting, proxy, s.tor.Torrc)
	do := "that Tor has no fixed TCP port for SOCKS: add a SocksPort, or name another Tor's, with " + s.writeCommand() + " --socks HOST:PORT"
	if len(s.inForce.Socks) > 0 {
		do = "to use that Tor's port, run " + s.writeCommand() + " --socks " + s.inForce.Socks[0]
	}
	if torhost.CheckSocks(proxy) == nil {
		return []doctor.Finding{{Text: text + ", so the program that answers there is another one", Hint: "that is right if you run a second Tor; " + do}}
	}
	return problem(kindSocks, do, "%s", text)
}

// writeCommand returns the command that sets this site up.
func (s *Site) writeCommand() string {
	command := "tor --write"
	if !s.tor.IsDefault() {
		command += " --torrc " + terminal.ShellWord(s.tor.Torrc)
	}
	if !sameFolder(s.dir, cmp.Or(s.blockDir, s.DefaultFolder())) {
		command += " --service-dir " + terminal.ShellWord(s.dir)
	}
	switch how := installed.How(); {
	case how != status.Container && !s.tor.IsDefault():
		return how.Command(command)
	case how == status.ByHand: // only root may change the machine's Tor
		return status.SystemService.Command(command)
	default:
		return how.SetUp(command)
	}
}
