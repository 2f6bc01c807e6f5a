package hookcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// maxTestBody is the size in bytes of the largest body that a relay can be set to accept.
const maxTestBody = 256 << 20

type hookTest struct {
	Name  string `arg:"" help:"Name of the hook."`
	Type  string `placeholder:"TYPE" help:"Type of the event, such as push. The default is the type in the body, or else the hook's --on if that names one type."`
	Body  string `placeholder:"FILE" help:"File with the body of the event, or - for standard input; the default is JSON with only what the hook's --if wants. For a sender that puts the type into the body, --type changes the body."`
	Hooks string `placeholder:"FILE" env:"HOLDMAIL_PULL_HOOKS" help:"Hooks file; the default is ${folder}hooks."`
	Relay string `placeholder:"URL" env:"HOLDMAIL_PULL_RELAY" relay:"" help:"URL of the relay; the default is the one that pull calls."`
	deliverylog.Flags
}

// Run returns nil if each target has accepted the event, or it was skipped.
func (c hookTest) Run(ctx context.Context) error {
	if c.Relay == "" {
		return c.ErrNoRelay()
	}
	computer, err := home.Flags{Settings: c.Settings, Relay: c.Relay, Key: c.Key, Hooks: c.Hooks, State: c.State, Socks: c.Setting(settings.SocksVariable)}.Open()
	if err != nil {
		return err
	}
	hook, err := c.hook(computer.Hooks)
	if err != nil {
		return err
	}
	body, err := c.body()
	if err != nil {
		return fmt.Errorf("--body: %w", err)
	}
	client := history.Client{Socket: filepath.Join(computer.State, settings.SocketName)}
	if err := c.prepare(ctx, client); err != nil {
		return err
	}
	model, err := signatureModel(ctx, client, computer.Key, hook)
	if err != nil {
		return fmt.Errorf("no event was sent, because the log cannot be read: %w", err)
	}
	t := trial{log: client, hook: hook, timeout: timeoutOf(hook, computer), began: time.Now()}
	var answer webhook.Response
	if t.token, answer, err = computer.Relay.Test(ctx, computer.Key, hook, c.Type, body, model); err != nil {
		return err
	}
	if err := t.find(ctx, answer); err != nil {
		return err
	}
	if senderOf(hook).UsesPublicKeys() {
		cli.Tell("this test has no token, because only the sender can sign one; pull lets it pass, but a program that checks the token refuses it")
	}
	if body == nil && len(hook.If) > 0 {
		cli.Tell("this test invents %s for --if; a real event may have other fields", terminal.Line(strings.Join(hook.If, " ")))
	}
	if empty := t.emptyVariables(ctx, computer.Key); len(empty) > 0 {
		cli.Tell("these variables of --env get only empty values from this event: %s", terminal.Line(strings.Join(empty, " ")))
	}
	if err := t.await(ctx); err != nil {
		return cli.Temporary(fmt.Errorf("the event %d has no result yet: %w; %s", t.event.Number, err, t.howToDrop()))
	}
	fmt.Print(t.report())
	return t.verdict()
}

// hook returns the hook with its secrets.
func (c hookTest) hook(path string) (pull.Hook, error) {
	h, _, err := findHook(path, c.Name)
	if err != nil || h.Verify == "" {
		return h, err
	}
	if h.Secrets, err = hookfile.ReadSecrets(path, h); err != nil {
		return h, fmt.Errorf("the event cannot be signed without the secret of the hook: %w; run %s hook secret %s", err, cli.ProgramName(), c.Name)
	}
	return h, nil
}

// body returns nil without --body.
func (c hookTest) body() ([]byte, error) {
	file := os.Stdin
	switch c.Body {
	case "":
		return nil, nil
	case "-":
	default:
		var err error
		if file, err = os.Open(c.Body); err != nil {
			return nil, err
		}
		defer file.Close()
	}
	body, err := io.ReadAll(io.LimitReader(file, maxTestBody+1))
	if len(body) > maxTestBody {
		return nil, errors.New("want at most 256 MiB")
	}
	return body, err
}

// prepare returns nil once a running pull serves the hooks as they are now, and the relay knows them.
func (c hookTest) prepare(ctx context.Context, client history.Client) error {
	if err := deliverylog.CheckAnswers(ctx, client); err != nil {
		return fmt.Errorf("no event was sent, because %w", err)
	}
	switch err := client.Reload(ctx); {
	case errors.Is(err, localserver.ErrNotRunning):
		return fmt.Errorf("no event was sent, because pull is not running; start it first: %s", service.StartCommand())
	case err != nil:
		return fmt.Errorf("no event was sent, because pull cannot serve the hook: %w", err)
	}
	return nil
}

// signatureModel returns the last verified event of a hook with hmac:, since its program may accept only that form of
// signature. It tells the owner if there is none. Earlier tests prove nothing about the sender, and do not count.
func signatureModel(ctx context.Context, log deliverylog.Log, key seal.Key, h pull.Hook) (webhook.Request, error) {
	if !strings.HasPrefix(h.Verify, "hmac:") {
		return webhook.Request{}, nil
	}
	for e, err := range log.List(ctx, history.Selection{Hook: h.Name, Newest: math.MaxInt32}) {
		if err != nil {
			return webhook.Request{}, err
		}
		if e.Verified != h.Verify || e.Trial != "" || !deliverylog.IsOf(e, h) {
			continue
		}
		r, err := log.Request(ctx, strconv.FormatUint(e.Number, 10))
		if err != nil {
			return webhook.Request{}, err
		}
		d, err := pull.Open(key, r.Entry, r.Sealed)
		return d.Request, err
	}
	cli.Tell("this test is signed with SHA-256 in hex, because the log has no verified event that shows the sender's form")
	return webhook.Request{}, nil
}

// timeoutOf returns how long the running pull lets the slowest target of a hook take.
func timeoutOf(h pull.Hook, computer home.Computer) time.Duration {
	s, err := home.ReadStatus(filepath.Join(computer.State, settings.StatusName))
	if err != nil || s == nil {
		s = &homedoctor.PullStatus{}
	}
	targets := h.To
	if len(targets) == 0 {
		targets = []string{cmp.Or(s.Target, target.OfCommand(""))} // the status names only a URL
	}
	var longest time.Duration
	for _, to := range targets {
		longest = max(longest, program.DefaultTimeout(to, h))
	}
	return cmp.Or(h.Timeout, s.Timeout, longest)
}
