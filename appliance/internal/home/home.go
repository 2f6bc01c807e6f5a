// Package home opens what a home computer has: its key, its relay, and the last status of its pull.
//
// It knows nothing of hooks and deliveries.
//
// The room home is the side of a home computer: pair, hook and pull. Its commands are in the packages below whose names end
// in cmd.
// The room home may import: cli, config, monitor, pull, hooks, network, status, outgoing, storage, webhook, base, systemd.
package home

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/torsocks"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/keyfile"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/durable"
)

// Flags are the flags that say where to find this computer's files and
// its relay, and how old a delivery may be.
type Flags struct {
	settings.Settings
	Relay string `placeholder:"URL" env:"HOLDMAIL_PULL_RELAY" relay:"" help:"URL of the relay: https, or http for this machine or an onion service."`
	Key   string `placeholder:"FILE" env:"HOLDMAIL_PULL_KEY" help:"Key file from holdmail pair; the default is ${folder}relay.json."`
	Hooks string `placeholder:"FILE" env:"HOLDMAIL_PULL_HOOKS" help:"Hooks file; the default is ${folder}hooks."`
	State string `placeholder:"FOLDER" env:"HOLDMAIL_PULL_STATE" help:"Folder in which pull keeps the deliveries that it has fetched; the default is ${state=$STATE_DIRECTORY, else $XDG_STATE_HOME/holdmail, else ~/.local/state/holdmail}."`
	Socks string `placeholder:"HOST:PORT" env:"HOLDMAIL_PULL_SOCKS" help:"SOCKS5 proxy for calls to the relay; for an onion address, the default is the Tor on this computer."`
	ComputerFlag
	MaxAge maxAge `placeholder:"7d" default:"7d" env:"HOLDMAIL_PULL_MAX_AGE" help:"Leave deliveries at the relay that are older than this; the default is ${default}. If the relay keeps them for longer (HOLDMAIL_HOOK_TTL), set the same time here."`
}

// ComputerFlag is part of the commands that need to know on which computer they run.
type ComputerFlag struct {
	AnyComputer bool `env:"HOLDMAIL_PULL_ANY_COMPUTER" help:"Let the key work on any computer. Use this in a container that gets a new machine id at each start."`
}

// Computer returns the computer that a pairing must belong to.
func (f ComputerFlag) Computer() keyfile.Computer {
	if f.AnyComputer {
		return keyfile.Computer{}
	}
	return keyfile.ThisComputer()
}

// Claim returns an error if the key file belongs to another computer. It binds one that belongs to none.
func (f ComputerFlag) Claim(path string, log *slog.Logger) error {
	here := f.Computer()
	bound, err := keyfile.Check(path, here)
	if errors.Is(err, keyfile.ErrOtherComputer) {
		return fmt.Errorf("%w; nothing is fetched here. If this computer replaces that one, stop holdmail pull there, and run %s pair --adopt here", err, cli.ProgramName())
	}
	if err != nil || bound || here.ID == "" {
		return err
	}
	if err := keyfile.Bind(path, here); err != nil {
		log.Warn("the pairing cannot be bound to this computer, so a copy of it also works on other computers", "cause", err)
	}
	return nil
}

// maxAge is the value of HOLDMAIL_PULL_MAX_AGE. It can be as long as a relay's HOLDMAIL_HOOK_TTL.
type maxAge time.Duration

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *maxAge) UnmarshalText(text []byte) error {
	var d flagtype.Duration
	if err := d.UnmarshalText(text); err != nil {
		return err
	}
	if d <= 0 || time.Duration(d) > 36500*24*time.Hour {
		return fmt.Errorf("expected a duration above 0 and up to 36500d but got %.40q", text)
	}
	*a = maxAge(d)
	return nil
}

// Computer has a home computer's key, relay and files.
type Computer struct {
	Key     seal.Key
	KeyFile string // path
	Relay   *pull.Relay
	Hooks   string // path of a file
	State   string // path of a folder
}

// Open reads the key, and finds the other files. It makes no connection.
func (f Flags) Open() (h Computer, err error) {
	if h.KeyFile, err = f.KeyFile(f.Key); err != nil {
		return h, err
	}
	if h.Key, err = OpenKey(h.KeyFile); err != nil {
		return h, err
	}
	if f.Socks != "" {
		if err := settings.CheckSocks(f.Socks); err != nil {
			return h, fmt.Errorf("--socks: %w", err)
		}
	}
	if h.Relay, err = pull.NewRelayWith(f.Relay, h.Key.Token(), f.rule()); err != nil {
		return h, f.WrongSetting("--relay", "HOLDMAIL_PULL_RELAY", f.Relay, err)
	}
	if h.Hooks, err = f.HooksFile(f.Hooks); err != nil {
		return h, err
	}
	h.State, err = f.StateFolder(f.State)
	return h, err
}

// rule returns the rule for the calls to the relay. Package outgoing adds what torsocks asks for.
func (f Flags) rule() outgoing.Rule {
	return outgoing.Rule{TorProxy: f.Socks, FindTor: cli.IsOnion(f.Relay), Always: f.Socks != "" || cli.IsOnion(f.Relay)}
}

// ReadStatus returns the last status of a pull from the file at path, or nil if pull has never run.
func ReadStatus(path string) (*homedoctor.PullStatus, error) {
	f, err := durable.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil { // on Windows, pull cannot replace it while it is open
		return nil, err
	}
	s := &homedoctor.PullStatus{Stopped: !localserver.Listens(filepath.Join(filepath.Dir(path), settings.SocketName))}
	return s, json.Unmarshal(b, s)
}

// SocksProxy returns the host and port of the SOCKS proxy for the calls to the relay, or "".
func (f Flags) SocksProxy() string {
	if proxy, under, _ := torsocks.Address(); under { // main has refused wrong settings
		return cmp.Or(f.Socks, proxy)
	}
	u, err := url.Parse(cmp.Or(os.Getenv("HTTPS_PROXY"), os.Getenv("https_proxy")))
	if f.Socks != "" || err != nil || !strings.HasPrefix(u.Scheme, "socks5") {
		return f.Socks
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "1080"))
}

// CheckRelay returns an error if holdmail pull would not fetch from a URL, even with Tor's proxy.
func CheckRelay(address string) error {
	if err := spelling.CheckURL(address); err != nil {
		return fmt.Errorf("want a URL such as https://relay.example: %w", err)
	}
	_, err := pull.NewRelayWith(address, "", Flags{Relay: address}.rule())
	return err
}

// OpenKey opens the key at path. The error for a missing file says how to make one.
func OpenKey(path string) (seal.Key, error) {
	k, err := pairing.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return k, fmt.Errorf("%w: holdmail pair creates it", err)
	}
	cli.WarnOfGroup(path)
	return k, err
}
