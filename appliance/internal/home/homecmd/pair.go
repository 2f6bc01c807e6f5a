// Package homecmd has the commands that set up and check a home computer: pair, and its parts of doctor and setup. The
// packages below it have the commands hook and pull, and what they all share.
//
// These commands reach the relay only over the network, and know nothing of its settings.
package homecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/keyfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/durable"
)

// Pair makes the key for webhook deliveries.
type Pair struct {
	settings.Settings
	Relay       string `placeholder:"URL" relay:"" help:"URL of the relay, which is saved in ${folder}pull.env for the other commands. If this computer has a key, it keeps that key."`
	File        string `placeholder:"FILE" env:"HOLDMAIL_PULL_KEY" help:"Key file; the default is ${folder}relay.json."`
	Show        bool   `help:"Print the setup code again, and keep the key."`
	Adopt       bool   `help:"Use a key that was restored or copied from another computer. A key works only on one computer at a time."`
	Forget      bool   `help:"End the pairing: the URLs of the hooks stop working, and the key, the hooks, their secrets and the log are deleted. It asks first."`
	PostQuantum bool   `help:"Create a key that also protects recorded deliveries against future quantum computers (ML-KEM-768 with X25519). The setup code is 1.7 KB long, and each delivery needs another kilobyte."`
	home.ComputerFlag
}

func (p Pair) Validate() error {
	if p.Forget && (p.Show || p.Adopt || p.PostQuantum) {
		return errors.New("--forget deletes the key; leave --show, --adopt and --post-quantum out")
	}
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
func (p Pair) Run(ctx context.Context) error {
	if p.Forget && p.File != p.Setting(settings.KeyVariable) { // the hooks and the log would be those of another key
		return errors.New("--forget also deletes the hooks and the log: instead of --file, set HOLDMAIL_PULL_KEY, HOLDMAIL_PULL_HOOKS and HOLDMAIL_PULL_STATE as for that key's pull")
	}
	if p.Forget {
		return pullcmd.Forget(ctx, home.Flags{
			Settings: p.Settings, Relay: cmp.Or(p.Relay, p.Setting(settings.RelayVariable)), Key: p.File,
			Hooks: p.Setting("HOLDMAIL_PULL_HOOKS"), State: p.Setting("HOLDMAIL_PULL_STATE"), Socks: p.Setting(settings.SocksVariable),
		})
	}
	defer cli.WatchRootsFile(p.File, "relay.json")()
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
	if !p.Show || cli.IsTerminal(os.Stdout) { // "$(holdmail pair --show)" is already the next step
		p.printNextSteps(path, k)
	}
	return nil
}

func (p Pair) printNextSteps(path string, k seal.Key) {
	relay := cmp.Or(p.Relay, p.Setting(settings.RelayVariable))
	how, code := installed.HowAt(relay), k.Setup().Code()
	fmt.Fprintf(os.Stderr, `
This computer's %s is in %s. Back that file up.
The setup code lets a relay encrypt webhooks for this key. It is not a secret.

Give the code to the relay. On the relay's machine, run:
    %s
`, k, path, how.Command("setup --home "+code))
	if how == "" || how == status.ByHand {
		fmt.Fprintf(os.Stderr, "Only if you start the relay by hand, add this flag to holdmail serve instead:\n    --relay-setup %s\n", code)
	}
	fmt.Fprintln(os.Stderr)
	program, start, target := cli.ProgramName(), "pull", "3000"
	if container.Networks() != nil {
		target = "http://app:3000" // a port alone is on the container's own loopback
	}
	if service.IsAvailable() {
		start = "setup --pull"
	}
	if relay == "" {
		fmt.Fprintf(os.Stderr, "Tell this computer where the relay is, with its URL in place of the example:\n    %s pair --relay https://relay.example\n", program)
	}
	fmt.Fprintf(os.Stderr, `Create a webhook URL on this computer. --to names your program: the port of a web server, or a script such as %s
    %s hook new app --to %s
Then start to fetch the webhooks:
    %[2]s %[4]s
`, settings.ExampleScript, program, target, start)
	if p.Relay != "" && p.File != "" && !p.Gives(settings.KeyVariable, p.File) {
		cli.Warn("the service finds this key only if HOLDMAIL_PULL_KEY in %s names it", p.FileName())
	}
}

func (p Pair) adopt(path string) error {
	if err := keyfile.Bind(path, p.Computer()); err != nil {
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
	k, err := seal.NewKey(p.PostQuantum)
	if err != nil {
		return seal.Key{}, err
	}
	err = keyfile.Create(path, k, p.Computer())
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
	err = editPrivate(path, func(text string) string { return envfile.SetVariable(text, settings.RelayVariable, address) })
	if err != nil {
		return fmt.Errorf("saving the URL of the relay: %w", err)
	}
	fmt.Fprintf(os.Stderr, "saved the URL of the relay in %s\n", path)
	if cli.IsOnion(address) && p.Setting(settings.SocksVariable) == "" {
		fmt.Fprintf(os.Stderr, "Tor must run on this computer to reach that address. If it runs elsewhere, set %s in that file to its HOST:PORT\n", settings.SocksVariable)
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
