package torcmd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/systemd"
)

const (
	appArmor      = "/etc/apparmor.d/system_tor"
	appArmorLocal = "/etc/apparmor.d/local/system_tor"
	appArmorRuns  = "/sys/kernel/security/apparmor" // exists if AppArmor runs
)

// managed reports whether systemd runs Tor and the relay.
func (s *Site) managed() bool {
	return (s.tor.IsDefault() || s.tor.Instance() != "") && installed.SystemdRuns()
}

// unitName returns the name of the service that runs Tor.
func (s *Site) unitName() string {
	switch {
	case s.tor.Instance() != "":
		return "tor@" + s.tor.Instance()
	case paths.Exists("/lib/systemd/system/tor@default.service"):
		return "tor@default" // on Debian, tor.service only groups its instances
	}
	return "tor"
}

func (s *Site) unit() installed.Unit { return installed.SystemUnit(s.unitName() + ".service") }

// state returns systemd's word for the state of Tor, such as "active", or "" if there is none.
func (s *Site) state(ctx context.Context) string {
	if !s.managed() {
		return ""
	}
	p, _ := s.unit().Properties(ctx, "ActiveState") // empty after an error
	return p.Value("ActiveState")
}

// reload makes Tor read its torrc. It does so even if the torrc is unchanged, because an earlier run may have been
// interrupted before it reloaded Tor.
func (s *Site) reload(ctx context.Context, changed bool) error {
	switch {
	case s.managed() && s.inForce.Sandbox:
		fmt.Println("restarting Tor, because a reload would end it with Sandbox 1 ...")
		return s.unit().Restart(ctx)
	case s.managed():
		return s.unit().Reload(ctx)
	case changed && s.inForce.Sandbox:
		fmt.Println("now start Tor, or restart it: with Sandbox 1, a reload would end it")
	case changed:
		fmt.Println("now make Tor read it: start Tor, or send it SIGHUP")
	}
	return nil
}

// stopped returns the error for a Tor that has not survived a reload.
func (s *Site) stopped() error {
	return fmt.Errorf("the service %s has failed, perhaps because Tor may not write to %s: see its log (sudo journalctl -u %[1]s)", s.unitName(), s.dir)
}

// revive gives its old torrc back to a Tor that has not survived the new one. Tor finds some faults only when it creates a
// service, and its other services end with it.
func (s *Site) revive(ctx context.Context, old string) error {
	if ctx.Err() != nil || s.text() == old {
		return nil
	}
	if err := (durable.TextFile{Path: s.tor.Torrc}).Replace(old); err != nil {
		return err
	}
	fmt.Printf("%s has its old text again, and Tor is started with it\n", s.tor.Torrc)
	s.unit().ResetStartLimit(ctx)
	return s.unit().Restart(ctx)
}

// WhileStopped calls put, which replaces the folder, and gives the new one to Tor. A Tor that runs is stopped meanwhile,
// because it would create a key in the gap, and is started again for the sake of its other services.
func (s *Site) WhileStopped(ctx context.Context, put func() error) error {
	// A Tor that rejects its files would not start again.
	if !paths.Exists(s.dir) || s.rejected() != nil || s.state(ctx) != "active" {
		return errors.Join(put(), s.adoptKey())
	}
	if err := s.unit().Stop(ctx); err != nil {
		return err
	}
	err := errors.Join(put(), s.adoptKey())
	if errStart := s.unit().Start(context.WithoutCancel(ctx)); errStart != nil {
		cli.Warn("%v", errStart) // Connect tries again
	}
	return err
}

// adoptKey gives Tor a key that root has put in place, perhaps before Tor's user existed.
func (s *Site) adoptKey() error {
	tor, err := user.Lookup(s.owner().Name)
	if err != nil || !s.managed() {
		return nil // socketDropIn reports that there is no user
	}
	uid, _ := strconv.Atoi(tor.Uid) // on Linux, package user returns only numbers
	gid, _ := strconv.Atoi(tor.Gid)
	return recovery.GiveOnion(s.dir, recovery.Owner{User: uid, Group: gid})
}

// socketDropIn returns the drop-in that lets Tor open the relay's socket, or "" if Tor needs none. Tor has only the primary
// group of its user. The relay cannot join that group, because its members may control Tor. Therefore systemd changes the
// group of the socket, once the relay is ready. The "-" makes the relay start even if the socket or the group does not
// exist. The relay may write to the folder of the socket, so root follows no link there. The "+" runs chgrp as root.
func (s *Site) socketDropIn() (string, error) {
	target := s.relay.Onion.Listen
	if !filepath.IsAbs(target) || !s.managed() {
		return "", nil
	}
	owner := s.owner()
	if owner.Name == "" {
		return "", fmt.Errorf("%s does not say which user Tor runs as: add a line such as User debian-tor", s.tor.Torrc)
	}
	return "# By holdmail tor --write: Tor, whose group this is, may open the relay's socket.\n" +
		"[Service]\nExecStartPost=-+chgrp --no-dereference " + systemd.Quote(owner.Group) + " " + systemd.Quote(target) + "\n", nil
}

// allowInAppArmor adds the socket to the files that AppArmor lets Tor open, if this
// machine has an AppArmor profile for Tor.
func allowInAppArmor(ctx context.Context, target string) error {
	f := durable.TextFile{Path: appArmorLocal}
	text, err := f.Read()
	rule := target + " rw,\n"
	if err != nil || !paths.Exists(appArmor) || !paths.Exists(filepath.Dir(appArmorLocal)) {
		return err
	}
	allowed := text
	if !strings.Contains(text, rule) {
		if text != "" && !strings.HasSuffix(text, "\n") {
			allowed += "\n"
		}
		allowed += rule
	}
	if _, err := cli.Replace(f, text, allowed); err != nil {
		return err
	}
	parser := appArmorParser()
	if !paths.Exists(appArmorRuns) || parser == "" {
		return nil // no profile is loaded, and AppArmor reads the file when it starts
	}
	return cli.Run(ctx, parser, "-r", appArmor)
}

// appArmorParser returns the program that loads profiles, or "" if it is not installed. After su, PATH lacks /sbin.
func appArmorParser() string {
	for _, name := range []string{"apparmor_parser", "/sbin/apparmor_parser"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}
