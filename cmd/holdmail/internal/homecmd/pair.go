// Package homecmd has the commands that set up and check a home computer: pair, and its parts of doctor and setup. The
// packages below it have the commands hook and pull, and what they all share.
//
// These commands reach the relay only over the network, and know nothing of its settings.
package homecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/home"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/service"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/settings"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
)

// Pair makes the key for webhook deliveries.
type Pair struct {
	settings.Settings
	Relay       string `placeholder:"URL" relay:"" help:"Save the URL of the relay in ${folder}pull.env. An existing key stays."`
	File        string `placeholder:"FILE" env:"HOLDMAIL_PULL_KEY" help:"Key file; the default is ${folder}relay.json."`
	Show        bool   `help:"Print the setup code of the existing key."`
	Adopt       bool   `help:"Bind the existing key to this computer, after it was restored or moved from another computer."`
	PostQuantum bool   `help:"Protect recorded deliveries against future quantum computers (ML-KEM-768 with X25519). The setup code is 1.7 KB long, and each delivery needs another kilobyte."`
	home.ComputerFlag
}

func (p Pair) Validate() error {
	if p.Show && p.PostQuantum {
		return errors.New("--show prints the code of an existing key; leave --post-quantum out")
	}
	if p.Adopt && (p.Show || p.PostQuantum) {
		return errors.New("--adopt keeps the existing key as it is; leave --show and --post-quantum out")
	}
	if p.Relay == "" {
		return nil
	}
	if err := home.CheckRelay(p.Relay); err != nil {
		return fmt.Errorf("--relay: %w", err)
	}
	return nil
}

// Run prints the setup code once the key is on the disk. The instructions go to standard error,
// so that a script reads only the code.
func (p Pair) Run() error {
	path, err := p.KeyFile(p.File)
	if err != nil {
		return err
	}
	k, err := p.key(path)
	if err != nil {
		return err
	}
	if p.Relay != "" {
		if err := p.saveRelay(p.Relay); err != nil {
			return err
		}
	}
	if p.Adopt {
		return p.adopt(path)
	}
	if _, err := fmt.Println(k.Setup().Code()); err != nil {
		return err
	}
	p.printNextSteps(path, k)
	return nil
}

func (p Pair) printNextSteps(path string, k seal.Key) {
	fmt.Fprintf(os.Stderr, `
This is the setup code for %s, %s. It is not a secret. Give it to the relay:
    sudo holdmail setup --home <the code>
or, for a relay without a service:
    CONCH_RELAY_SETUP=<the code> holdmail serve
Then, on this computer, run
`, path, k)
	var steps []string
	if p.Relay == "" && p.Setting(settings.RelayVariable) == "" {
		steps = append(steps, "pair --relay <the URL of the relay>")
	}
	start := "pull"
	if service.IsAvailable() {
		start = "setup --pull"
	}
	for _, step := range append(steps, "hook new github --to <the URL of your program, or exec:"+settings.ExampleScript+">", start) {
		fmt.Fprintln(os.Stderr, "   ", cli.ProgramName(), step)
	}
	if p.Relay != "" && p.File != "" && !p.Gives(settings.KeyVariable, p.File) {
		cli.Warn("the service finds this key only if HOLDMAIL_PULL_KEY in %s names it", p.FileName())
	}
}

func (p Pair) adopt(path string) error {
	if err := pairing.Bind(path, p.Computer()); err != nil {
		return err
	}
	_, err := fmt.Printf(`%s belongs to this computer now. Stop holdmail pull on the former computer, if it still runs there.
The relay will accept only the hooks that holdmail hook list prints here. Start holdmail pull, or run
    %s
`, path, service.RestartCommand())
	return err
}

// key makes the key at path, or opens it for --show and --adopt. With --relay, it does whichever is needed.
func (p Pair) key(path string) (seal.Key, error) {
	if p.Show || p.Adopt || p.Relay != "" && !p.PostQuantum && paths.IsTaken(path) {
		return home.OpenKey(path)
	}
	if p.File == "" {
		if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
			return seal.Key{}, err
		}
	}
	k, err := pairing.CreateFor(path, p.PostQuantum, p.Computer())
	if errors.Is(err, fs.ErrExist) {
		return k, fmt.Errorf("%w: this computer already has a key; holdmail pair --show prints its setup code", err)
	}
	return k, err
}

// saveRelay writes the URL of the relay to the settings file, and keeps the other lines.
func (p Pair) saveRelay(address string) error {
	path, err := p.SettingsFile()
	if err != nil {
		return err
	}
	address = strings.TrimRight(address, "/")
	err = editPrivate(path, func(text string) string { return config.SetVariable(text, settings.RelayVariable, address) })
	if err != nil {
		return fmt.Errorf("saving the URL of the relay: %w", err)
	}
	fmt.Fprintf(os.Stderr, "%s=%s is in %s\n", settings.RelayVariable, address, path)
	if cli.IsOnion(address) && p.Setting(settings.SocksVariable) == "" {
		fmt.Fprintf(os.Stderr, "Tor must run on this computer, or %s must name its SOCKS port\n", settings.SocksVariable)
	}
	warnOfRelay(address)
	return nil
}

func warnOfRelay(address string) {
	if other, set := os.LookupEnv(settings.RelayVariable); set && strings.TrimRight(other, "/") != address {
		cli.Warn("%s in the environment of this shell overrides the file: unset it", settings.RelayVariable)
	}
	if base, cut := strings.CutSuffix(address, "/didcomm"); cut {
		cli.Warn("a URL that ends in /didcomm is usually for mail; for webhooks, run %s pair --relay %s", cli.ProgramName(), base)
	}
}

// editPrivate edits a text file. Only the owner can read a file that it creates.
func editPrivate(path string, change func(text string) string) error {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return durable.TextFile{Path: path}.Edit(change)
	}
	if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	return durable.CreateFile(path, []byte(change("")), 0o600)
}
