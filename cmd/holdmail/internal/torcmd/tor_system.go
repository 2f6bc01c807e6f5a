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

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
	"github.com/holdmail/holdmail/systemd"
)

const (
	appArmor      = "/etc/apparmor.d/system_tor"
	appArmorLocal = "/etc/apparmor.d/local/system_tor"
	appArmorRuns  = "/sys/kernel/security/apparmor" // exists if AppArmor runs
)

// managed reports whether systemd runs Tor and the relay.
func (s Setup) managed() bool { return s.Torrc == SystemTorrc && installed.SystemdRuns() }

// ReloadTor makes Tor read its torrc. It does so even if the torrc is unchanged,
// because an earlier run may have been interrupted before it reloaded Tor.
func (s Setup) ReloadTor(ctx context.Context, changed bool) error {
	if !s.managed() {
		if changed {
			fmt.Println("now make Tor read it: start Tor, or send it SIGHUP")
		}
		return nil
	}
	return Unit().Reload(ctx)
}

// Unit returns the unit that runs Tor.
func Unit() installed.Unit {
	if paths.Exists("/lib/systemd/system/tor@default.service") {
		return installed.SystemUnit("tor@default.service") // on Debian, tor.service only groups its instances
	}
	return installed.SystemUnit("tor.service")
}

// adoptKey gives Tor the key that a restore has put in place, perhaps before Tor's user existed.
func (s Setup) adoptKey() error {
	tor, err := user.Lookup(s.owner().Name)
	if err != nil || !s.managed() {
		return nil // socketDropIn reports that there is no user
	}
	uid, errUser := strconv.Atoi(tor.Uid)
	gid, errGroup := strconv.Atoi(tor.Gid)
	if err := errors.Join(errUser, errGroup); err != nil {
		return err
	}
	return recovery.GiveOnion(s.ServiceDir, recovery.Owner{User: uid, Group: gid})
}

// socketDropIn returns the drop-in that lets Tor open the relay's socket, or "" if Tor needs none. Tor has only the primary
// group of its user. The relay cannot join that group, because its members may control Tor. Therefore systemd changes the
// group of the socket, once the relay is ready. The "-" makes the relay start even if the socket or the group does not
// exist. The relay may write to the folder of the socket, so root follows no link there. The "+" runs chgrp as root.
func (s Setup) socketDropIn(target string) (string, error) {
	if !filepath.IsAbs(target) || !s.managed() {
		return "", nil
	}
	owner := s.owner()
	if owner.Name == "" {
		return "", fmt.Errorf("%s does not say which user Tor runs as: add a line such as User debian-tor", s.Torrc)
	}
	return "# By holdmail tor --write: Tor, whose group this is, may open the relay's socket.\n" +
		"[Service]\nExecStartPost=-+chgrp --no-dereference " + systemd.Quote(owner.Group) + " " + systemd.Quote(target) + "\n", nil
}

// allowInAppArmor adds the socket to the files that AppArmor lets Tor open, if this
// machine has an AppArmor profile for Tor.
func (s Setup) allowInAppArmor(ctx context.Context, target string) error {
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
