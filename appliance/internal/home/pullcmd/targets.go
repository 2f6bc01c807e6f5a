package pullcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/runnable"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
)

// targetFlags name the target of all hooks that do not name one themselves.
type targetFlags struct {
	To   string `placeholder:"URL" env:"HOLDMAIL_PULL_TO" help:"URL of the program for hooks that have no --to of their own, such as http://127.0.0.1:3000/{hook}, in which {hook} stands for the name of the hook."`
	Exec string `placeholder:"FILE" env:"HOLDMAIL_PULL_EXEC" help:"Script or other program to run for each delivery of those hooks, instead of calling a URL."`
}

// target returns the target in the form of the hooks file, or "" if the flags are not set.
func (f targetFlags) target(s settings.Settings) (string, error) {
	if f.Exec == "" {
		return f.To, nil
	}
	if f.To != "" {
		return "", errors.New("HOLDMAIL_PULL_TO and HOLDMAIL_PULL_EXEC are both set: remove one")
	}
	found, err := exec.LookPath(f.Exec)
	if err == nil {
		found, err = filepath.Abs(found)
	}
	if err != nil {
		if hasFolder(f.Exec) {
			err = cmp.Or(runnable.WithRemedy(runnable.Check(f.Exec, runnable.SearchPath())), err)
		}
		return "", s.WrongSetting("--exec", "HOLDMAIL_PULL_EXEC", f.Exec, err)
	}
	return target.OfCommand(found), nil
}

// targetToCheck is like target, but leaves it to doctor to say what is wrong with the file at a path.
func (f targetFlags) targetToCheck(s settings.Settings) (string, error) {
	if f.To != "" || !hasFolder(f.Exec) {
		return f.target(s)
	}
	path, err := filepath.Abs(f.Exec)
	return target.OfCommand(path), err
}

func hasFolder(path string) bool {
	folder, _ := filepath.Split(path)
	return folder != ""
}

// targets has the handlers for the targets of the hooks. They are created on demand.
type targets struct {
	usual    string        // for hooks that do not name one; may be empty
	timeout  time.Duration // 0 means the default of each target
	forOther bool          // means that root replays for the user of a stopped service
	settings settings.Settings

	mu       sync.Mutex              // guards handlers
	handlers map[string]pull.Handler // by target
}

// newTargets returns the targets, after checking the target that the flags name.
func (c Pull) newTargets() (*targets, error) {
	usual, err := c.target(c.Settings)
	if err != nil {
		return nil, err
	}
	t := &targets{usual: usual, timeout: time.Duration(c.Timeout), settings: c.Settings, forOther: c.IsForAnotherUser(), handlers: map[string]pull.Handler{}}
	if _, isCommand := target.Command(usual); usual != "" && !(isCommand && t.forOther) {
		if _, err := t.handler(""); err != nil {
			return nil, c.WrongSetting("--to", "HOLDMAIL_PULL_TO", c.To, err)
		}
	}
	return t, nil
}

// String returns the usual target without its password.
func (t *targets) String() string {
	usual, err := t.handler("")
	if err != nil {
		return "the targets of the hooks"
	}
	return fmt.Sprint(usual)
}

// handler returns the handler of a target, or of the usual one if to is empty.
func (t *targets) handler(to string) (pull.Handler, error) {
	to = cmp.Or(to, t.usual)
	if to == "" {
		return nil, fmt.Errorf("the hook has no to= in its line, and %w", t.settings.ErrUnset("HOLDMAIL_PULL_TO"))
	}
	_, isCommand := target.Command(to)
	if isCommand && t.forOther {
		return nil, fmt.Errorf("root does not run the programs of another user; the service does, after %s", service.RestartCommand())
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if h, ok := t.handlers[to]; ok {
		return h, nil
	}
	timeout := t.timeout
	if !isCommand { // the default of a script depends on the hook of each delivery
		timeout = cmp.Or(timeout, program.DefaultTimeout(to, pull.Hook{}))
	}
	h, err := program.New(to, timeout, os.Stderr)
	if err != nil {
		return nil, err
	}
	t.handlers[to] = h
	return h, nil
}
