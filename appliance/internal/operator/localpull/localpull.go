// Package localpull finds the holdmail pull of the user who sets a relay up, makes it follow that relay to another port,
// and gives it the relay's URL for alerts.
//
// It reads and writes only that user's files, with that user's rights.
package localpull

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// Pull is the holdmail pull of one user. It need not be running.
type Pull struct {
	account *user.User
	ids     syscall.Credential
	file    envfile.File // pull.env
	relay   url.URL
}

// Find returns the pull of the user who has called sudo, or else of this process's user. It reports whether that user's
// pull.env names the port of a relay.
func Find(relay config.Config) (Pull, bool) {
	p, ok := read(service.Caller())
	return p, ok && p.calls(relay)
}

// read returns the pull of a user, and reports whether its settings name a relay.
func read(name string) (p Pull, ok bool) {
	var err error
	if p.account, err = user.Lookup(name); err != nil {
		return p, false
	}
	if p.ids, err = installed.IDs(p.account); err != nil {
		return p, false
	}
	path, _ := cli.DefaultFile("", "pull.env") // without a home folder, there is no file
	if p.isOfAnotherUser() {
		path = p.inHome(".config/holdmail/pull.env")
	}
	err = installed.AsUser(p.ids, func() (err error) {
		p.file, err = envfile.Read(path)
		return err
	})
	saved, _ := p.file.Lookup(settings.RelayVariable)
	return p, err == nil && p.relay.UnmarshalBinary([]byte(saved.Value)) == nil
}

func (p Pull) isOfAnotherUser() bool { return p.account.Uid != strconv.Itoa(os.Geteuid()) }

func (p Pull) inHome(name string) string {
	return installed.Path(filepath.Join(p.account.HomeDir, name))
}

// calls reports whether pull connects to the relay's own port, and not to a proxy, a forwarded port or another relay.
func (p Pull) calls(relay config.Config) bool {
	host, usualPort := p.relay.Hostname(), map[string]string{"http": "80", "https": "443"}[p.relay.Scheme]
	switch {
	case cmp.Or(p.relay.Port(), usualPort) != strconv.Itoa(int(relay.Port)):
		return false
	case cli.IsThisMachine(host):
		return listensAt(relay, host)
	}
	return relay.HTTPS.On() && strings.EqualFold(host, cli.HostOf(relay.PublicURL))
}

// listensAt reports whether a relay accepts connections to localhost, or to a loopback address.
func listensAt(relay config.Config, host string) bool {
	bound := relay.BindAddress
	return net.ParseIP(bound).IsUnspecified() || host == bound || host == "localhost" && (bound == "127.0.0.1" || bound == "::1")
}

// newURL prefers loopback, which needs neither DNS nor the router. There, pull finds out by itself that a port speaks HTTPS.
func (p Pull) newURL(relay config.Config) string {
	for _, host := range []string{p.relay.Hostname(), "localhost"} {
		if cli.IsThisMachine(host) && listensAt(relay, host) {
			return "http://" + net.JoinHostPort(host, strconv.Itoa(int(relay.Port)))
		}
	}
	return strings.TrimSuffix(relay.Endpoint(), relay.BasePath)
}

// Follow saves the URL of a relay that has moved, restarts pull if it is running, and says so on standard error. After an
// error, a paired pull may still call the old port.
func (p Pull) Follow(ctx context.Context, relay config.Config) error {
	address := p.newURL(relay)
	code, err := p.save(ctx, address)
	if err != nil {
		return fmt.Errorf("saving the relay's URL for holdmail pull: %w", err)
	}
	fmt.Fprintf(os.Stderr, "holdmail pull of %s calls %s from its next start\n", p.account.Username, address)
	if err := p.restart(ctx); err != nil {
		return fmt.Errorf("restarting holdmail pull: %w", err)
	}
	if !slices.ContainsFunc(relay.Webhook.Setups, func(s seal.Setup) bool { return strings.Contains(code, s.Code()) }) {
		return fmt.Errorf("holdmail pull of %s is not one of this relay's home computers", p.account.Username)
	}
	return nil
}

// save returns the output of holdmail pair, which has the setup code.
func (p Pull) save(ctx context.Context, address string) (string, error) {
	program, err := os.Executable()
	if err != nil {
		return "", err
	}
	pair := exec.CommandContext(ctx, program, "pair", "--show", "--relay", address) // with --show, it creates no key
	if p.isOfAnotherUser() {
		pair.SysProcAttr = &syscall.SysProcAttr{Credential: &p.ids}
		pair.Dir, pair.Env = "/", []string{"HOME=" + p.inHome("")}
	}
	out, err := pair.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}

// restart leaves a stopped service stopped, and the machine's service alone if it runs for another user.
func (p Pull) restart(ctx context.Context) error {
	own, err := installed.UserUnit(p.account, "holdmail-pull")
	if err != nil {
		return err
	}
	for i, unit := range []installed.Unit{own, installed.SystemUnit("holdmail-pull")} {
		state, _ := unit.Properties(ctx, "ActiveState", "User", "Environment", "ExecStart") // none without systemd or a session
		isOfUser := i == 0 || state.Value("User") == p.account.Username
		switch {
		case !isOfUser || state.Value("ActiveState") != "active":
			continue
		case strings.Contains(state.Value("Environment"), settings.RelayVariable) || strings.Contains(state.Value("ExecStart"), " --relay"):
			return errors.New("its unit names a relay, which overrides pull.env")
		}
		fmt.Fprintln(os.Stderr, "restarting holdmail pull")
		return unit.Restart(ctx)
	}
	if localserver.Listens(p.inHome(".local/state/holdmail/" + settings.SocketName)) {
		return errors.New("it was started by hand")
	}
	return nil
}
