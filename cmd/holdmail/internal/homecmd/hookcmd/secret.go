package hookcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/operator"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/history"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/hookfile"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/settings"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
)

// secretFlags are the flags of the commands that change a hook.
type secretFlags struct {
	settings.Settings
	SecretFile string `placeholder:"FILE" help:"File with the secret of the sender; the default is standard input."`
	State      string `placeholder:"FOLDER" env:"HOLDMAIL_PULL_STATE" help:"State folder of a running pull, which then picks up the change at once."`
}

type hookSecret struct {
	Name    string `arg:"" help:"Name of the hook."`
	Hooks   string `placeholder:"FILE" env:"HOLDMAIL_PULL_HOOKS" help:"Hooks file; the default is ${folder}hooks."`
	Relay   string `placeholder:"URL" relay:"" help:"For Twilio: the relay URL that Twilio calls, if pull uses a different URL."`
	Verify  string `placeholder:"SENDER" help:"Sender, if the hook names none yet: stripe, slack, standard, svix, twilio, github, gitlab, bitbucket or shopify."`
	KeepOld bool   `help:"Continue to accept the last three secrets too, for requests that were signed before the change."`
	secretFlags
}

// Run stores the secret first, so that no request finds the hook without it.
func (s hookSecret) Run(ctx context.Context) error {
	path, err := s.HooksFile(s.Hooks)
	if err != nil {
		return err
	}
	hooks, err := hookfile.Read(path)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(hooks, func(h pull.Hook) bool { return h.Name == s.Name })
	if i < 0 {
		return fmt.Errorf("%s has no hook %.70q; holdmail hook list prints the existing hooks", path, s.Name)
	}
	h, err := s.withSender(hooks[i])
	if err != nil {
		return err
	}
	if err := hookfile.CheckSecretNames(slices.Concat(hooks[:i], hooks[i+1:], []pull.Hook{h})); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	var old []string
	if s.KeepOld && h.Verify == hooks[i].Verify {
		if old, err = hookfile.ReadSecrets(path, h); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("--keep-old: %w", err)
		}
	}
	if err := s.store(ctx, path, h, old); err != nil {
		return err
	}
	if h.Line() != hooks[i].Line() {
		if err := hookfile.Replace(path, h); err != nil {
			return err
		}
	}
	s.tellPull(ctx)
	_, err = fmt.Printf("%s is checked as %s; holdmail hook replay --failed --hook %[1]s checks again what has failed\n", h.Name, h.Verify)
	return err
}

func (s hookSecret) withSender(h pull.Hook) (pull.Hook, error) {
	sender := cmp.Or(s.Verify, h.Verify)
	if sender == "" {
		return h, fmt.Errorf("the hook %s names no sender: add --verify and its name, such as --verify stripe", h.Name)
	}
	if err := h.Set("verify", sender); err != nil {
		return h, fmt.Errorf("--verify: %w", err)
	}
	if err := config.CheckURL(s.Relay); err != nil && s.Relay != "" {
		return h, fmt.Errorf("--relay: want a URL such as https://relay.example: %w", err)
	}
	return withRelay(h, s.Relay)
}

// asks reports whether a person types the secret.
func (f secretFlags) asks() bool { return f.SecretFile == "" && cli.IsTerminal(os.Stdin) }

// isPiped reports whether a shell passes the secret on.
func (f secretFlags) isPiped() bool { return !f.asks() && (f.SecretFile == "" || f.SecretFile == "-") }

// store reads a secret, and stores it in front of others.
func (f secretFlags) store(ctx context.Context, hooksPath string, h pull.Hook, others []string) error {
	from, err := f.open(ctx, h)
	if err != nil {
		return err
	}
	defer from.Close()
	name := cmp.Or(f.SecretFile, "standard input")
	secrets, err := hookfile.ParseSecrets(from, h)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if pipesLoseLetters && f.isPiped() && strings.Contains(strings.Join(secrets, ""), "?") {
		return errors.New("standard input: the secret has a ?, which Windows PowerShell pipes in place of each letter beyond ASCII: " +
			"type the secret, or name a file with --secret-file")
	}
	all := append(secrets, slices.DeleteFunc(slices.Clone(others), func(s string) bool { return slices.Contains(secrets, s) })...)
	if err := hookfile.WriteSecrets(hooksPath, h, all); err != nil {
		return err
	}
	cli.WarnIfReadable(hookfile.SecretsFile(hooksPath, h))
	warnOfSecrets(name, h, secrets, all)
	return nil
}

// warnOfSecrets prints a warning for each likely mistake, without the secrets. entered are the secrets from source,
// and all are the secrets that the hook has now.
func warnOfSecrets(source string, h pull.Hook, entered, all []string) {
	if slices.ContainsFunc(entered, looksCommented) {
		cli.Warn("%s: # and the text after it count as part of the secret, because a secret for %s may be any text", source, h.Verify)
	}
	if slices.ContainsFunc(entered, looksQuoted) {
		cli.Warn("%s: quotes count as part of the secret; if the sender's secret has no quotes, enter it again with holdmail hook secret %s", source, h.Name)
	}
	if slices.ContainsFunc(entered, looksAssigned) {
		cli.Warn("%s: a leading NAME= counts as part of the secret; if the sender's secret has no such prefix, enter it again with holdmail hook secret %s", source, h.Name)
	}
	if slices.ContainsFunc(all, func(s string) bool { return s != all[0] }) {
		cli.Warn("the hook %s accepts several secrets, and re-signs only with the first, so a test event can arrive as a live one; "+
			"unless you are rotating one secret, create a hook for each endpoint", h.Name)
	}
}

func (f secretFlags) open(ctx context.Context, h pull.Hook) (io.ReadCloser, error) {
	switch {
	case f.asks():
		line, err := cli.AskSecret(ctx, "Signing secret of "+h.Verify+" (it is not shown): ", func(string) bool { return true })
		return io.NopCloser(strings.NewReader(line)), err
	case f.isPiped():
		return io.NopCloser(os.Stdin), nil
	}
	return os.Open(f.SecretFile)
}

// reloadTimeout is how long a command waits for pull to register the hooks.
const reloadTimeout = 20 * time.Second

// tellPull makes a running pull reload the hooks, and reports whether one runs. If the reload fails, pull repeats it with
// one of its next polls.
func (f secretFlags) tellPull(ctx context.Context) (runs bool) {
	state, err := f.StateFolder(f.State)
	if err != nil || !paths.Exists(filepath.Join(state, settings.SocketName)) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	err = history.Client{Socket: filepath.Join(state, settings.SocketName)}.Reload(ctx)
	if errors.Is(err, operator.ErrNotRunning) {
		return false
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "the relay does not have this change yet, and holdmail pull will retry:", terminal.Text(err.Error()))
	}
	return true
}

// looksCommented reports whether a secret would have a comment if it were the line of a list.
func looksCommented(secret string) bool {
	_, comment := durable.CutComment(secret)
	return comment != ""
}

// looksQuoted reports whether a secret begins or ends with a quotation mark.
func looksQuoted(secret string) bool { return strings.Trim(secret, "\"'`“”„‘’") != secret }

// looksAssigned reports whether a secret begins like the line of a variable. The padding of base64 is no assignment.
func looksAssigned(secret string) bool {
	name, _, found := strings.Cut(strings.TrimRight(secret, "="), "=")
	name = strings.TrimSpace(strings.TrimPrefix(name, "export "))
	return found && name != "" && !strings.ContainsFunc(name, func(c rune) bool { return c != '_' && !unicode.IsLetter(c) && !unicode.IsDigit(c) })
}

// pipesLoseLetters is for Windows PowerShell, which writes ASCII to a program.
const pipesLoseLetters = runtime.GOOS == "windows"
