package hookcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// changeFlags are the flags of the commands that change the hooks file.
type changeFlags struct {
	settings.Settings
	Hooks string `placeholder:"FILE" env:"HOLDMAIL_PULL_HOOKS" help:"Hooks file; the default is ${folder}hooks."`
	State string `placeholder:"FOLDER" env:"HOLDMAIL_PULL_STATE" help:"Folder in which pull keeps its deliveries, if it is not the usual one. A running pull then learns of the change at once."`
}

// log returns the way to the log of the pull that serves these hooks.
func (f changeFlags) log() deliverylog.Flags {
	return deliverylog.Flags{Settings: f.Settings, Key: f.Setting(settings.KeyVariable), State: f.State}
}

// targetsOf returns the targets of a hook. If it names none, that is the usual one, unless only pull can find that.
func (f changeFlags) targetsOf(h pull.Hook) []string {
	usual := cmp.Or(f.Setting("HOLDMAIL_PULL_TO"), target.OfCommand(f.Setting("HOLDMAIL_PULL_EXEC")))
	if len(h.To) > 0 || target.Check(usual) != nil {
		return h.To
	}
	return []string{usual}
}

// findHook reads the file at path, and returns the hook with a name and all others.
func findHook(path, name string) (h pull.Hook, others []pull.Hook, err error) {
	hooks, err := hookfile.Read(path)
	if err != nil {
		return h, nil, err
	}
	i := slices.IndexFunc(hooks, func(h pull.Hook) bool { return h.Name == name })
	if i < 0 {
		return h, nil, fmt.Errorf("%s has no hook %.70q; holdmail hook list prints the existing hooks", path, name)
	}
	return hooks[i], slices.Concat(hooks[:i], hooks[i+1:]), nil
}

// checkPull returns an error if a pull of another version runs. If it could not read the new file, it would keep its
// former hooks, and so hand over what a filter is meant to keep back.
func (f changeFlags) checkPull(ctx context.Context) error {
	if err := f.log().CheckPull(ctx); err != nil {
		return cli.Interrupted(ctx, fmt.Errorf("nothing was changed: %w", err))
	}
	return nil
}

// reloadTimeout is how long a command waits for pull to register the hooks.
const reloadTimeout = 20 * time.Second

// tellPull makes a running pull reload the hooks, and reports whether one runs, and whether the relay has them now. If
// the reload fails, pull repeats it with one of its next polls.
func (f changeFlags) tellPull(ctx context.Context) (runs, registered bool) {
	state, err := f.StateFolder(f.State)
	if err != nil || !paths.Exists(filepath.Join(state, settings.SocketName)) {
		return false, false
	}
	ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	err = history.Client{Socket: filepath.Join(state, settings.SocketName)}.Reload(ctx)
	if errors.Is(err, localserver.ErrNotRunning) {
		return false, false
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "the relay does not have this change yet, and holdmail pull will retry:", terminal.Text(err.Error()))
	}
	return true, err == nil
}

// hookSet changes the options of a hook.
type hookSet struct {
	Name string `arg:"" help:"Name of the hook."`
	optionFlags
	Unset []string `placeholder:"OPTION" help:"Remove these options from the hook, such as if,order."`
	Relay string   `placeholder:"URL" relay:"" help:"For Twilio: the relay URL that Twilio calls, if pull uses a different URL."`
	secretFlag
	changeFlags
}

// Help is shown below the summary of the command.
func (hookSet) Help() string {
	return "The options that you do not name stay as they are. A flag that can be repeated, such as --if or --env, replaces all earlier values of its option. If --verify names a new sender, you are asked for its secret."
}

func (s hookSet) Validate() error {
	if len(s.given()) == 0 && len(s.Unset) == 0 && s.Relay == "" && s.SecretFile == "" {
		return errors.New("want an option to change, such as --timeout 10m, or --unset and the name of an option")
	}
	if err := spelling.CheckURL(s.Relay); err != nil && s.Relay != "" {
		return fmt.Errorf("--relay: want a URL such as https://relay.example: %w", err)
	}
	_, err := s.unset(pull.Hook{})
	return err
}

// unset returns a hook without the options that --unset names.
func (s hookSet) unset(h pull.Hook) (pull.Hook, error) {
	for _, typed := range s.Unset {
		name := strings.ToLower(strings.Trim(typed, "- "))
		if err := h.Unset(name); err != nil {
			return h, fmt.Errorf("--unset %.40q: %w", typed, err)
		}
		if s.given()[name] != nil || name == "relay" && s.Relay != "" {
			return h, fmt.Errorf("--%s replaces the whole option: leave out --unset %[1]s", name)
		}
	}
	return h, nil
}

// Run prints the options that the hook has afterwards. It asks for a secret before it locks the file.
func (s hookSet) Run(ctx context.Context) error {
	path, err := s.HooksFile(s.Hooks)
	if err != nil {
		return err
	}
	old, h, err := s.plan(ctx, path)
	if err != nil {
		return err
	}
	if signsURL(h) && !signsURL(old) && h.Relay == "" {
		s.Relay = home.ForSenders(ctx, s.Settings, s.Setting(settings.RelayVariable))
	}
	secrets, err := s.newSecrets(ctx, old, h)
	if err != nil {
		return err
	}
	if h, err = s.save(ctx, path, h.Verify, secrets); err != nil {
		return err
	}
	s.warn(h)
	if h.Repeats != old.Repeats {
		cli.Tell("this holds for later events: replay or drop what has failed now, or else a resend and a replay may both run")
	}
	s.tellPull(ctx)
	_, err = fmt.Println(terminal.Text(h.Name + ": " + cmp.Or(optionsText(h), "no options")))
	return err
}

// plan returns the hook as the file at path has it, and as it is to be.
func (s hookSet) plan(ctx context.Context, path string) (old, h pull.Hook, err error) {
	old, others, err := findHook(path, s.Name)
	if err != nil {
		return old, h, err
	}
	if h, err = s.unset(old); err != nil {
		return old, h, err
	}
	if h, err = s.apply(h); err != nil {
		return old, h, err
	}
	if h, err = withRelay(h, s.Relay); err != nil {
		return old, h, err
	}
	if err := checkScripts(h, s.targetsOf(h)); err != nil {
		return old, h, err
	}
	if err := hookfile.CheckSecretNames(append(others, h)); err != nil {
		return old, h, fmt.Errorf("%s: %w", path, err)
	}
	return old, h, s.checkPull(ctx)
}

// newSecrets reads the secrets for a hook that gets a new sender or a file with secrets. It returns nil if they stay.
func (s hookSet) newSecrets(ctx context.Context, old, h pull.Hook) ([]string, error) {
	switch {
	case s.SecretFile != "" && h.Verify == "":
		return nil, errSecretWithoutSender
	case s.SecretFile != "", s.Verify != "" && isNewSender(old, h):
		return s.readSecrets(ctx, h, isNewSender(old, h))
	case s.Verify != "":
		cli.Tell("the hook keeps its secret; %s hook secret %s changes it", cli.ProgramName(), h.Name)
	}
	return nil, nil
}

// save changes the hook as it is now, because another command may have changed it since the first plan.
func (s hookSet) save(ctx context.Context, path, sender string, secrets []string) (pull.Hook, error) {
	unlock, err := hookfile.Lock(ctx, path)
	if err != nil {
		return pull.Hook{}, err
	}
	defer unlock()
	old, h, err := s.plan(ctx, path)
	if err != nil {
		return h, err
	}
	if h.Verify != sender || h.Verify != old.Verify && h.Verify != "" && secrets == nil {
		return h, errors.New("another command has just changed the sender of the hook: repeat this command")
	}
	return h, saveHook(path, old, h, secrets)
}

// saveHook replaces the hook old, and its secrets unless they are nil. It stores them first, so that no request finds a
// sender without its secret.
func saveHook(path string, old, h pull.Hook, secrets []string) error {
	if secrets != nil {
		if err := storeSecrets(path, h, secrets); err != nil {
			return err
		}
	}
	if h.Line() == old.Line() {
		return nil
	}
	err := hookfile.Replace(path, h)
	if err != nil && secrets != nil && len(old.Secrets) > 0 { // the former sender stays
		return errors.Join(err, hookfile.WriteSecrets(path, old, old.Secrets))
	}
	return err
}

func (s hookSet) warn(h pull.Hook) {
	warnOfOptions(h, s.targetsOf(h))
	if s.Relay != "" && !signsURL(h) {
		cli.Warn("--relay has no effect, because only a hook for Twilio remembers the URL of the relay")
	}
}

// hookRemove ends a hook.
type hookRemove struct {
	Name string `arg:"" help:"Name of the hook."`
	changeFlags
}

// Help is shown below the summary of the command.
func (hookRemove) Help() string {
	return "Events that wait on this computer are no longer tried, but stay in the log. Events that still wait at the relay are deleted: " +
		"to keep them, let holdmail pull fetch them first."
}

// Run says what becomes of the events of the hook.
func (r hookRemove) Run(ctx context.Context) error {
	path, err := r.HooksFile(r.Hooks)
	if err != nil {
		return err
	}
	h, err := r.remove(ctx, path)
	if err != nil {
		return err
	}
	url := "Its URL now answers 404."
	if _, registered := r.tellPull(ctx); !registered {
		url = "The relay accepts events at its URL until holdmail pull has told it."
	}
	_, err = fmt.Printf("Removed the hook %s. %s\n%s\nEvents of it that still wait at the relay reach no program: holdmail pull deletes them.\n",
		h.Name, url, r.fateAtHome(ctx, h))
	return err
}

// remove removes the line first, so that a failure leaves no hook without its secret.
func (r hookRemove) remove(ctx context.Context, path string) (pull.Hook, error) {
	unlock, err := hookfile.Lock(ctx, path)
	if err != nil {
		return pull.Hook{}, err
	}
	defer unlock()
	h, others, err := findHook(path, r.Name)
	if err != nil {
		return h, err
	}
	if err := r.checkPull(ctx); err != nil {
		return h, err
	}
	if err := hookfile.Remove(path, h); err != nil {
		return h, err
	}
	if err := hookfile.RemoveSecrets(path, h, others); err != nil {
		cli.Warn("the secret of the hook is still there: %v", err)
	}
	return h, nil
}

// fateAtHome says what becomes of the events of a removed hook that are in the log.
func (r hookRemove) fateAtHome(ctx context.Context, h pull.Hook) string {
	const fate = "They are not handed over. holdmail pull sets them aside after ten minutes, and they stay in the log:\n"
	waiting, err := r.countWaiting(ctx, h)
	how := fmt.Sprintf("    %s hook log %s lists them, and %[1]s hook replay ID --to PROGRAM hands one over.", cli.ProgramName(), h.Name)
	switch {
	case errors.Is(err, deliverylog.ErrNoLog), err == nil && waiting == 0:
		return "No event of it waits on this computer."
	case err != nil:
		cli.Warn("the log cannot be read: %v", err)
		return "Events of it may wait on this computer. " + fate + how
	}
	return fmt.Sprintf("Events of it that wait on this computer: %d. %s%s", waiting, fate, how)
}

func (r hookRemove) countWaiting(ctx context.Context, h pull.Hook) (waiting int, err error) {
	err = r.log().Use(ctx, func(log deliverylog.Log) error {
		waiting = 0
		return deliverylog.Each(log.List(ctx, history.Selection{}), func(e journal.Entry) error {
			if e.Waits() && deliverylog.IsOf(e, h) {
				waiting++
			}
			return nil
		})
	})
	return waiting, err
}
