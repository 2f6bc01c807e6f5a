// Package hookcmd has the commands below hook, which change the hooks and show what became of deliveries.
//
// It leaves the fetching of deliveries to pull.
package hookcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
	"github.com/holdmail/holdmail/appliance/webhook/pull/target"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/home"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/hookfile"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/service"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/settings"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
)

// Hooks are the commands for the file of hooks, and for the log of deliveries.
type Hooks struct {
	New    hookNew    `cmd:"" help:"Create a webhook URL that cannot be guessed, and print it."`
	List   hookList   `cmd:"" help:"Print all hooks with their URLs."`
	Secret hookSecret `cmd:"" help:"Set the signing secret of a hook's sender."`
	Log    hookLog    `cmd:"" help:"Show which deliveries arrived, and what the program answered."`
	Show   hookShow   `cmd:"" help:"Print the request of a delivery as a curl command."`
	Replay hookReplay `cmd:"" help:"Send deliveries to the program again, or to another program."`
}

type hookNew struct {
	Name     string   `arg:"" help:"Name of the hook, such as github. It replaces {hook} in the URL of pull --to."`
	Hooks    string   `placeholder:"FILE" env:"HOLDMAIL_PULL_HOOKS" help:"Hooks file; the default is ${folder}hooks."`
	Relay    string   `placeholder:"URL" env:"HOLDMAIL_PULL_RELAY" relay:"" help:"URL of the relay for the sender; the default is its public URL, or else the one that pull calls."`
	Deadline string   `placeholder:"3s" help:"How long senders wait for an answer; at most 9s. The default is 9s, or less for senders that are known to give up sooner."`
	Paths    string   `placeholder:"PATH,..." help:"Accept requests below these paths, such as /webhook/,/webhook-test/, and nowhere else."`
	To       []string `placeholder:"URL" sep:"none" help:"URL of the program for this hook, or exec: and the path of a program to run; repeat the flag for several. The default is pull --to."`
	Ready    string   `placeholder:"STATUS|PATH" help:"Deliver only while the program answers a GET with this HTTP status, such as 405, or a GET of this path with 200."`
	Verify   string   `placeholder:"SENDER" help:"Check the signature of each request, and re-sign it for the program: stripe, slack, standard, svix, twilio, github (also for Gitea and Forgejo), gitlab, bitbucket or shopify."`
	secretFlags
}

func (n hookNew) Validate() error {
	if n.SecretFile != "" && n.Verify == "" {
		return errors.New("--secret-file needs --verify and the name of the sender")
	}
	if err := config.CheckURL(n.Relay); err != nil && n.Relay != "" && n.Relay != os.Getenv("HOLDMAIL_PULL_RELAY") && !n.Gives("HOLDMAIL_PULL_RELAY", n.Relay) {
		return fmt.Errorf("--relay: want a URL such as https://relay.example: %w", err) // a mistyped setting only gets a warning
	}
	return nil
}

// Run prints the hook URL once the hook is on the disk, and a pull that runs has registered it.
func (n hookNew) Run(ctx context.Context) error {
	if err := pull.CheckHookName(n.Name); err != nil {
		return err
	}
	h, err := n.hook()
	if err != nil {
		return err
	}
	path, err := n.HooksFile(n.Hooks)
	if err != nil {
		return err
	}
	if n.Hooks == "" {
		if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
			return err
		}
	}
	hooks, err := hookfile.Read(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, h := range hooks {
		if h.Name == n.Name {
			return fmt.Errorf("%s already has a hook %s; holdmail hook list prints it", path, n.Name)
		}
	}
	if err := hookfile.CheckNewName(h, hooks); err != nil {
		return err
	}
	n.Relay = home.ForSenders(ctx, n.Settings, n.Relay)
	if h, err = withRelay(h, n.Relay); err != nil {
		return err
	}
	return n.add(ctx, path, h)
}

// add adds a hook with its secret. A person is asked for the secret after the URL is printed, because some senders show
// it only then.
func (n hookNew) add(ctx context.Context, path string, h pull.Hook) error {
	asks := h.Verify != "" && n.asks()
	if h.Verify != "" && !asks {
		if err := n.store(ctx, path, h, nil); err != nil {
			return err
		}
	}
	if err := hookfile.AppendLine(path, h.Line()); err != nil {
		return err
	}
	cli.WarnIfReadable(path) // anyone with the id of a hook can send to it
	warnOfPrograms(h.To)
	if !n.tellPull(ctx) {
		cli.Warn("the URL answers 404 until %s pull has told the relay of this hook: before you give it to the sender, run %s", cli.ProgramName(), service.StartCommand())
	}
	if n.Relay == "" {
		warnOfNoRelay()
	}
	if _, err := fmt.Println(h.URL(n.Relay)); err != nil || !asks {
		return err
	}
	if err := n.store(ctx, path, h, nil); err != nil {
		return fmt.Errorf("%w; the hook was created, but its requests are set aside until you run holdmail hook secret %s", err, h.Name)
	}
	n.tellPull(ctx)
	return nil
}

func warnOfNoRelay() {
	cli.Warn("no relay is set, so this is only the path of the URL; run %[1]s pair --relay URL, and %[1]s hook list prints the whole URL", cli.ProgramName())
}

// hook returns a new hook with the options that the flags name.
func (n hookNew) hook() (pull.Hook, error) {
	var options [][2]string
	for _, to := range n.To {
		if err := checkForArguments(to); err != nil {
			return pull.Hook{}, fmt.Errorf("--to: %w", err)
		}
		options = append(options, [2]string{"to", to})
	}
	for _, o := range [][2]string{{"deadline", n.Deadline}, {"paths", n.Paths}, {"ready", n.Ready}, {"verify", n.Verify}} {
		if o[1] != "" {
			options = append(options, o)
		}
	}
	h := pull.NewHook(n.Name)
	for _, o := range options {
		if err := h.Set(o[0], o[1]); err != nil {
			return h, fmt.Errorf("--%s: %w", o[0], err)
		}
	}
	return h, h.CheckURLs()
}

// withRelay returns a hook that remembers the URL of the relay, if its sender signs that URL. pull may use another.
func withRelay(h pull.Hook, relay string) (pull.Hook, error) {
	if h.Verify != "twilio" || relay == "" {
		return h, nil
	}
	if err := h.Set("relay", relay); err != nil {
		return h, fmt.Errorf("--relay: %w", err)
	}
	return h, nil
}

type hookList struct {
	settings.Settings
	Hooks string `placeholder:"FILE" env:"HOLDMAIL_PULL_HOOKS" help:"Hooks file; the default is ${folder}hooks."`
	Relay string `placeholder:"URL" env:"HOLDMAIL_PULL_RELAY" relay:"" help:"URL of the relay for senders; the default is its public URL, or else the one that pull calls."`
}

// Run prints a line for each hook: its name and its URL.
func (l hookList) Run(ctx context.Context) error {
	path, err := l.HooksFile(l.Hooks)
	if err != nil {
		return err
	}
	hooks, err := hookfile.Read(path)
	if err != nil {
		return err
	}
	hookfile.Warn(path, hooks)
	relay := home.ForSenders(ctx, l.Settings, l.Relay)
	for _, h := range hooks {
		if l.Typed(settings.RelayVariable) && h.Relay != "" && h.URL(h.Relay) != h.URL(relay) {
			cli.Warn("%s keeps its URL, because Twilio signs it; to change it, run: %s hook secret %[1]s --relay %[3]s",
				h.Name, cli.ProgramName(), terminal.ShellWord(relay))
		}
		if _, err := fmt.Println(h.Name, h.URL(cmp.Or(h.Relay, relay))); err != nil {
			return err
		}
	}
	return nil
}

// checkForArguments returns an error if a target looks like a program with arguments: it has a space, and is no file.
func checkForArguments(to string) error {
	path, isCommand := target.Command(to)
	if !isCommand || !strings.ContainsFunc(path, unicode.IsSpace) || paths.Exists(path) {
		return nil
	}
	if _, err := exec.LookPath(path); err == nil { // Windows adds an extension
		return nil
	}
	return errors.New("want a value without spaces, or the path of a file that exists: a program gets no arguments, so put them into a script")
}

// warnOfPrograms prints what the owner must know about the programs among targets, each text once.
func warnOfPrograms(targets []string) {
	said := map[string]bool{"": true}
	for _, to := range targets {
		if path, isCommand := target.Command(to); isCommand {
			if caveat := program.Caveat(path); !said[caveat] {
				said[caveat] = true
				cli.Warn("%s", caveat)
			}
		}
	}
}
