package hookcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/storage/durable"
)

var errSecretWithoutSender = errors.New("--secret-file needs --verify and the name of the sender")

// secretFlag is part of the commands that read a secret.
type secretFlag struct {
	SecretFile string `placeholder:"FILE" help:"File with the secret for --verify. Without it, you are asked for the secret, or it is read from standard input."`
}

type hookSecret struct {
	Name    string `arg:"" help:"Name of the hook."`
	Relay   string `placeholder:"URL" relay:"" help:"For Twilio and Google Chat: the relay URL that the sender calls, if pull uses a different URL."`
	Verify  string `placeholder:"SENDER" help:"Sender that signs the requests, if the hook has no --verify yet: ${senders}."`
	KeepOld bool   `help:"Continue to accept the last three secrets too, for requests that were signed before the change."`
	secretFlag
	changeFlags
}

func (s hookSecret) Run(ctx context.Context) error {
	h, err := s.change(ctx)
	if err != nil {
		return err
	}
	_, err = fmt.Printf("%s is checked as %s; holdmail hook replay --failed --hook %[1]s checks again what has failed\n", h.Name, h.Verify)
	return err
}

// change reads the secret, and gives it to the hook and to a running pull. It asks before it locks the file.
func (s hookSecret) change(ctx context.Context) (h pull.Hook, err error) {
	path, err := s.HooksFile(s.Hooks)
	if err != nil {
		return h, err
	}
	old, h, err := s.plan(ctx, path)
	if err != nil {
		return h, err
	}
	entered, err := s.readSecrets(ctx, h, isNewSender(old, h))
	if err != nil {
		return h, err
	}
	s.Verify = h.Verify // the secret is for this sender, whatever another command has set meanwhile
	if err := s.save(ctx, path, entered); err != nil {
		return h, err
	}
	s.tellPull(ctx)
	return h, nil
}

// plan returns the hook as the file at path has it, and as it is to be. The latter has the secrets that stay.
func (s hookSecret) plan(ctx context.Context, path string) (old, h pull.Hook, err error) {
	old, others, err := findHook(path, s.Name)
	if err != nil {
		return old, h, err
	}
	if h, err = s.withSender(old); err != nil {
		return old, h, err
	}
	if err := hookfile.CheckSecretNames(append(others, h)); err != nil {
		return old, h, fmt.Errorf("%s: %w", path, err)
	}
	if err := s.checkPull(ctx); err != nil {
		return old, h, err
	}
	h.Secrets = nil
	if s.KeepOld && h.Verify == old.Verify {
		if h.Secrets, err = hookfile.ReadSecrets(path, h); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return old, h, fmt.Errorf("--keep-old: %w", err)
		}
	}
	return old, h, nil
}

// save stores the entered secrets in front of those that stay.
func (s hookSecret) save(ctx context.Context, path string, entered []string) error {
	unlock, err := hookfile.Lock(ctx, path)
	if err != nil {
		return err
	}
	defer unlock()
	old, h, err := s.plan(ctx, path)
	if err != nil {
		return err
	}
	if h.Line() != old.Line() {
		if err := hookfile.Unmark(path); err != nil {
			return err
		}
	}
	kept := slices.DeleteFunc(h.Secrets, func(secret string) bool { return slices.Contains(entered, secret) })
	return saveHook(path, old, h, slices.Concat(entered, kept))
}

func (s hookSecret) withSender(h pull.Hook) (pull.Hook, error) {
	sender := cmp.Or(s.Verify, h.Verify)
	if sender == "" {
		return h, fmt.Errorf("the hook %s names no sender: add --verify and its name, such as --verify stripe", h.Name)
	}
	if err := h.Set("verify", sender); err != nil {
		return h, fmt.Errorf("--verify: %w", err)
	}
	if err := spelling.CheckURL(s.Relay); err != nil && s.Relay != "" {
		return h, fmt.Errorf("--relay: want a URL such as https://relay.example: %w", err)
	}
	if err := checkLine(h); err != nil {
		return h, err
	}
	return withRelay(h, s.Relay)
}

// isNewSender reports whether a hook had no secret for the sender that it is to have.
func isNewSender(old, h pull.Hook) bool { return h.Verify != old.Verify || len(old.Secrets) == 0 }

// asks reports whether a person types the secret.
func (f secretFlag) asks() bool { return f.SecretFile == "" && cli.IsTerminal(os.Stdin) }

// isPiped reports whether a shell passes the secret on.
func (f secretFlag) isPiped() bool { return !f.asks() && (f.SecretFile == "" || f.SecretFile == "-") }

// readSecrets reads the secrets for a hook from the flag's file, or from standard input. isNew means that these are its
// first for this sender, so that an empty input may stand for the default.
func (f secretFlag) readSecrets(ctx context.Context, h pull.Hook, isNew bool) ([]string, error) {
	from, err := f.open(ctx, h)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	name := cmp.Or(f.SecretFile, "standard input")
	secrets, err := hookfile.ParseSecrets(from, h)
	if usual := senderOf(h).DefaultSecret; usual != "" && isNew && errors.Is(err, hookfile.ErrNoSecret) {
		return []string{usual}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if pipesLoseLetters && f.isPiped() && strings.Contains(strings.Join(secrets, ""), "?") {
		return nil, errors.New("standard input: the secret has a ?, which Windows PowerShell pipes in place of each letter beyond ASCII: " +
			"type the secret, or name a file with --secret-file")
	}
	warnOfSecrets(name, h, secrets)
	return secrets, nil
}

// storeSecrets replaces the secrets of a hook.
func storeSecrets(hooksPath string, h pull.Hook, secrets []string) error {
	if err := hookfile.WriteSecrets(hooksPath, h, secrets); err != nil {
		return err
	}
	cli.WarnIfReadable(hookfile.SecretsFile(hooksPath, h))
	if slices.ContainsFunc(secrets, func(s string) bool { return s != secrets[0] }) {
		cli.Warn("the hook %s accepts several secrets, and your program cannot tell which one has signed an event, so it may take a test event for a live one; "+
			"unless you are replacing an old secret, create a hook for each secret", h.Name)
	}
	return nil
}

// warnOfSecrets prints a warning for each likely mistake, without the secrets. entered are the secrets from source.
func warnOfSecrets(source string, h pull.Hook, entered []string) {
	if slices.ContainsFunc(entered, looksCommented) {
		cli.Warn("%s: # and the text after it count as part of the secret, because a secret for %s may be any text", source, h.Verify)
	}
	if slices.ContainsFunc(entered, looksQuoted) {
		cli.Warn("%s: quotes count as part of the secret; if the sender's secret has no quotes, enter it again with holdmail hook secret %s", source, h.Name)
	}
	if slices.ContainsFunc(entered, looksAssigned) {
		cli.Warn("%s: a leading NAME= counts as part of the secret; if the sender's secret has no such prefix, enter it again with holdmail hook secret %s", source, h.Name)
	}
}

func (f secretFlag) open(ctx context.Context, h pull.Hook) (io.ReadCloser, error) {
	switch {
	case f.asks() && senderOf(h).Asks != "":
		line, err := cli.Ask(ctx, "Enter the "+senderOf(h).Asks+": ")
		return io.NopCloser(strings.NewReader(line)), err
	case f.asks():
		fmt.Fprintln(os.Stderr, "The sender and this hook need the same secret. Copy it from the sender's webhook settings, or make one up if they ask for one.")
		what := "Signing secret of " + h.Verify
		if strings.HasPrefix(h.Verify, "token") {
			what = "Token"
		}
		line, err := cli.AskSecret(ctx, what+" (your typing is hidden): ", func(string) bool { return true })
		return io.NopCloser(strings.NewReader(line)), err
	case f.isPiped():
		return io.NopCloser(os.Stdin), nil
	}
	return os.Open(f.SecretFile)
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
