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
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/pagecmd"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/storage/durable"
)

// Hooks are the commands for the file of hooks, and for the log of deliveries.
type Hooks struct {
	New    hookNew      `cmd:"" help:"Create a webhook URL that cannot be guessed, and print it."`
	List   hookList     `cmd:"" help:"List the hooks with their URLs. A terminal also shows their options."`
	Set    hookSet      `cmd:"" help:"Change the options of a hook, and keep its URL."`
	Remove hookRemove   `cmd:"" help:"Remove a hook and its secret, so that its URL stops working."`
	Secret hookSecret   `cmd:"" help:"Set the secret with which a hook's sender signs its requests."`
	Test   hookTest     `cmd:"" help:"Send a test event to a hook, signed as its sender would sign it, and print the result. Your program really runs."`
	Log    hookLog      `cmd:"" help:"Show which deliveries arrived, and what the program answered."`
	Show   hookShow     `cmd:"" help:"Show the result of one delivery, and its request as a curl command."`
	Page   pagecmd.Page `cmd:"" help:"Show the deliveries in a browser, and replay one with a click."`
	Replay hookReplay   `cmd:"" help:"Send deliveries to the program again, or to another program."`
	Drop   hookDrop     `cmd:"" help:"Stop trying a delivery that waits or has failed."`
}

type hookNew struct {
	Name string `arg:"" help:"Name that you choose for the hook, such as site. The other commands use it; senders do not see it."`
	optionFlags
	Relay string `placeholder:"URL" env:"HOLDMAIL_PULL_RELAY" relay:"" help:"URL under which the sender reaches the relay; the default is the URL that pull calls, or the public URL of the relay if that one is private."`
	secretFlag
	changeFlags
}

// Help is shown below the summary of the command.
func (hookNew) Help() string {
	return `For example, for a web server on port 3000, for only the events that Stripe has signed, and for a script that runs
after each push to GitHub:

    holdmail hook new app --to 3000
    holdmail hook new shop --to localhost:3000/stripe --verify stripe
    holdmail hook new site --to ./deploy --verify github --on push`
}

func (n hookNew) Validate() error {
	if n.SecretFile != "" && n.Verify == "" {
		return errSecretWithoutSender
	}
	if err := spelling.CheckURL(n.Relay); err != nil && n.Relay != "" && n.Relay != os.Getenv("HOLDMAIL_PULL_RELAY") && !n.Gives("HOLDMAIL_PULL_RELAY", n.Relay) {
		return fmt.Errorf("--relay: want a URL such as https://relay.example: %w", err) // a mistyped setting only gets a warning
	}
	return nil
}

// Run prints the hook URL once the hook is on the disk, and a pull that runs has registered it.
func (n hookNew) Run(ctx context.Context) error {
	defer cli.WatchRootsFile(n.Hooks, "hooks")()
	if err := pull.CheckHookName(n.Name); err != nil {
		return err
	}
	h, err := n.apply(pull.NewHook(n.Name))
	if err != nil {
		return err
	}
	if err := checkScripts(h, n.targetsOf(h)); err != nil {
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
	if err := n.checkFits(ctx, path, h); err != nil {
		return err
	}
	n.Relay = home.ForSenders(ctx, n.Settings, n.Relay)
	if h, err = withRelay(h, n.Relay); err != nil {
		return err
	}
	return n.add(ctx, path, h)
}

// checkFits returns an error if the file at path cannot take a new hook.
func (n hookNew) checkFits(ctx context.Context, path string, h pull.Hook) error {
	hooks, err := hookfile.Read(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if slices.ContainsFunc(hooks, func(other pull.Hook) bool { return other.Name == h.Name }) {
		return fmt.Errorf("%s already has a hook %s; holdmail hook list prints it, and holdmail hook set %[2]s changes it", path, h.Name)
	}
	if err := hookfile.CheckNewName(h, hooks); err != nil {
		return err
	}
	return n.checkPull(ctx)
}

// add adds a hook with its secret. A person is asked for the secret after the URL is printed, because some senders show
// it only then.
func (n hookNew) add(ctx context.Context, path string, h pull.Hook) (err error) {
	asks := h.Verify != "" && n.asks()
	if h.Verify != "" && !asks {
		if h.Secrets, err = n.readSecrets(ctx, h, true); err != nil {
			return err
		}
	}
	if err := n.save(ctx, path, h); err != nil {
		return err
	}
	cli.WarnIfReadable(path) // anyone with the id of a hook can send to it
	warnOfOptions(h, n.targetsOf(h))
	if runs, _ := n.tellPull(ctx); !runs {
		cli.Warn("the URL answers 404 until pull is running; before you give it to the sender, run: %s", service.StartCommand())
	}
	if n.Relay == "" {
		warnOfNoRelay()
	}
	if _, err := fmt.Println(h.URL(n.Relay)); err != nil || !asks {
		return err
	}
	if _, err := (hookSecret{Name: h.Name, changeFlags: n.changeFlags}).change(ctx); err != nil {
		return fmt.Errorf("%w; the hook was created, but no request reaches your program until you run: holdmail hook secret %s", err, h.Name)
	}
	return nil
}

// save checks the file again, because another command may have changed it.
func (n hookNew) save(ctx context.Context, path string, h pull.Hook) error {
	unlock, err := hookfile.Lock(ctx, path)
	if err != nil {
		return err
	}
	defer unlock()
	if err := n.checkFits(ctx, path, h); err != nil {
		return err
	}
	if h.Secrets != nil {
		if err := storeSecrets(path, h, h.Secrets); err != nil {
			return err
		}
	}
	return hookfile.AppendLine(path, h.Line())
}

func warnOfNoRelay() {
	cli.Warn("no relay is set, so this is only the path of the URL; run %[1]s pair --relay URL, and %[1]s hook list prints the whole URL", cli.ProgramName())
}

type hookList struct {
	settings.Settings
	Hooks string `placeholder:"FILE" env:"HOLDMAIL_PULL_HOOKS" help:"Hooks file; the default is ${folder}hooks."`
	Relay string `placeholder:"URL" env:"HOLDMAIL_PULL_RELAY" relay:"" help:"URL under which senders reach the relay; the default is the URL that pull calls, or the public URL of the relay if that one is private."`
}

// Run prints a line for each hook: its name and its URL. A terminal gets a second line with its options.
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
			cli.Warn("%s keeps its URL, because its sender signs it; to change it, run: %s hook secret %[1]s --relay %[3]s",
				h.Name, cli.ProgramName(), terminal.ShellWord(relay))
		}
		if _, err := fmt.Println(h.Name, h.URL(cmp.Or(h.Relay, relay))); err != nil {
			return err
		}
		if cli.IsTerminal(os.Stdout) {
			fmt.Println("   ", terminal.Text(l.describe(h)))
		}
	}
	return nil
}

// describe returns the targets and the other options of a hook.
func (l hookList) describe(h pull.Hook) string {
	if len(h.To) > 0 {
		return optionsText(h)
	}
	usual := cmp.Or(shownTarget(l.Setting("HOLDMAIL_PULL_TO")), l.Setting("HOLDMAIL_PULL_EXEC"), "none is set")
	return strings.TrimSpace(fmt.Sprintf("to the default target (%s) %s", usual, optionsText(h)))
}
