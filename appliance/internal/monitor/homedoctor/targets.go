package homedoctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/hooks/runnable"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/network/neterr"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// program is a server or a command that receives the deliveries of some hooks.
type program struct {
	to    string      // its first target; "" means that the hooks have none
	hooks []pull.Hook // may be empty
}

// targets checks each program that gets deliveries.
func (f *findings) targets(ctx context.Context, h Computer) {
	hooks, _ := h.Hooks() // an error is reported already
	var all []*program
	if len(hooks) == 0 && h.Target != "" {
		all = append(all, &program{to: h.Target})
	}
	known := map[string]*program{}
	for _, hook := range hooks {
		targets := hook.To
		if len(targets) == 0 {
			targets = []string{h.Target}
		}
		for _, to := range targets {
			p := known[programOf(to)]
			if p == nil {
				p = &program{to: to}
				known[programOf(to)], all = p, append(all, p)
			}
			if len(p.hooks) == 0 || p.hooks[len(p.hooks)-1].ID != hook.ID {
				p.hooks = append(p.hooks, hook)
			}
		}
	}
	for _, p := range all {
		f.target(ctx, h, p)
	}
}

// maxNamed is how many hooks one problem names.
const maxNamed = 5

// hookNames returns "the hook a" or "the hooks a, b", and "all hooks" if there are none.
func hookNames(hooks []pull.Hook) string {
	var names []string
	for _, hook := range hooks[:min(len(hooks), maxNamed)] {
		names = append(names, hook.Name)
	}
	switch {
	case len(hooks) == 0:
		return "all hooks"
	case len(hooks) == 1:
		return "the hook " + names[0]
	case len(hooks) > maxNamed:
		return fmt.Sprintf("the hooks %s and %d more", strings.Join(names, ", "), len(hooks)-maxNamed)
	}
	return "the hooks " + strings.Join(names, ", ")
}

const toTarget = " --to TARGET"

// explainTarget says what the word TARGET stands for, in each advice that has it.
func explainTarget(f []doctor.Finding) {
	const meaning = "; TARGET is a script, a port or a URL"
	for i, p := range f {
		if strings.Contains(p.Do, toTarget) {
			f[i].Do += meaning
		}
		if strings.Contains(p.Hint, toTarget) {
			f[i].Hint += meaning
		}
	}
}

// setTarget says how to give hooks another target.
func (h Computer) setTarget(hooks []pull.Hook) string {
	var commands, ways []string
	for _, hook := range hooks[:min(len(hooks), maxNamed)] {
		commands = append(commands, "holdmail hook set "+hook.Name+strings.Repeat(toTarget, max(1, len(hook.To))))
	}
	if len(hooks) > 0 {
		ways = append(ways, "run "+strings.Join(commands, " and ")+", which sets to= in "+h.Files.Hooks)
	}
	if len(hooks) == 0 || slices.ContainsFunc(hooks, func(hook pull.Hook) bool { return len(hook.To) == 0 }) {
		ways = append(ways, "set "+h.targetSetting())
	}
	return strings.Join(ways, ", or ")
}

// place says where the first target of a program is set. It is a part of stored keys.
func (h Computer) place(p *program) string {
	if len(p.hooks) > 0 && len(p.hooks[0].To) > 0 {
		return "to= in " + h.Files.Hooks
	}
	return h.targetSetting()
}

// targetSetting says where the target is set for the hooks that name none.
func (h Computer) targetSetting() string {
	if _, isCommand := target.Command(h.Target); isCommand {
		return "HOLDMAIL_PULL_EXEC or HOLDMAIL_PULL_TO in " + h.Files.Settings
	}
	return "HOLDMAIL_PULL_TO in " + h.Files.Settings
}

// programOf returns what targets of one program have in common.
func programOf(to string) string {
	if u, err := url.Parse(to); err == nil && u.Host != "" {
		return u.Host
	}
	return to
}

// target checks that a program listens at a URL, or can be run.
func (f *findings) target(ctx context.Context, h Computer, p *program) {
	if p.to == "" {
		verb := "has"
		if len(p.hooks) > 1 {
			verb = "have"
		}
		f.Wrong(problemkind.NoTarget, h.setTarget(p.hooks), "%s %s no target program", hookNames(p.hooks), verb)
		return
	}
	if path, isCommand := target.Command(p.to); isCommand {
		f.command(h, path, p.hooks)
		return
	}
	u, err := exampleURL(p.to)
	if err != nil {
		f.Wrong(problemkind.TargetURL, h.setTarget(p.hooks), "the URL for deliveries is wrong: %v; it is the target of %s", err, hookNames(p.hooks)).About(h.place(p))
		return
	}
	port := u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	conn, err := outgoing.Dialer{Timeout: dialTimeout, Neighbours: true}.DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), port))
	if err != nil {
		do, what := "check that its computer is on and in this network", "no connection can be made to"
		if step, ok := errors.AsType[*net.OpError](err); ok && step.Op == "proxyconnect" {
			do = "start Tor"
		} else if neterr.IsRefused(err) {
			do, what = "start the program that receives deliveries", "no program listens at"
		}
		do += ", or " + h.setTarget(p.hooks) + ifNoRoute(err, noRouteAdvice)
		if other := net.JoinHostPort("::1", port); u.Hostname() == "127.0.0.1" && listens(ctx, other) {
			do += fmt.Sprintf(`; a program listens at %s, so if you mean that one, let the target begin with "%s://%[1]s"`, other, u.Scheme)
		}
		f.Wrong(problemkind.TargetUnreachable, do, "%s %s: %v; it is the target of %s", what, u.Host, err, hookNames(p.hooks)).About(u.Host)
		return
	}
	_ = conn.Close() // nothing was sent
	if at, ok := conn.RemoteAddr().(*net.TCPAddr); ok && !at.IP.IsLoopback() && at.IP.String() != u.Hostname() {
		f.OK("a program listens at %s (%s)", u.Host, at.IP)
		return
	}
	f.OK("a program listens at %s", u.Host)
}

// listens reports whether a program listens at an address of this computer.
func listens(ctx context.Context, address string) bool {
	conn, err := outgoing.Dialer{Timeout: dialTimeout}.DialContext(ctx, "tcp", address)
	return err == nil && conn.Close() == nil
}

// exampleURL returns the URL to which the requests of some hook go.
func exampleURL(to string) (*url.URL, error) {
	u, err := target.ParseURL(to)
	if err != nil {
		return nil, err
	}
	return u.For("hook", "", "")
}

// command checks a program that is run for each delivery, without running it.
func (f *findings) command(h Computer, path string, hooks []pull.Hook) {
	searchPath := runnable.SearchPath()
	if s, err := h.Pull(); err == nil && s != nil {
		searchPath = cmp.Or(s.SearchPath, searchPath)
	}
	var err error
	if len(hooks) == 0 {
		err = runnable.Check(path, searchPath)
	}
	for _, hook := range hooks {
		err = cmp.Or(err, runnable.Check(path, cmp.Or(runnable.SearchPathIn(hook.Env), searchPath)))
		if p := h.optionProblem(hook, target.OfCommand(path)); p != nil {
			f.Wrong(problemkind.TargetCannotStart, p.Do, "hook %s: %s cannot start: %v", hook.Name, path, p).About(hook.Name + " " + path)
		}
	}
	p, found := errors.AsType[*runnable.Problem](err)
	switch {
	case found:
		f.Wrong(problemkind.TargetCannotStart, p.Do+", or "+h.setTarget(hooks), "the program for deliveries cannot start: %v; it is the target of %s", p, hookNames(hooks)).About(path)
	case err != nil:
		f.Hint("run holdmail hook test with the name of its hook", "whether %s starts was not tested: %v", path, err)
	default:
		f.encoding(path, hooks)
	}
}

// optionProblem returns why the options of a hook keep one of its targets from starting, or nil.
func (h Computer) optionProblem(hook pull.Hook, to string) (p *runnable.Problem) {
	if path, isCommand := target.Command(cmp.Or(to, h.Target)); isCommand {
		p, _ = errors.AsType[*runnable.Problem](runnable.CheckOptions(path, hook.Dir, hook.Env))
	}
	return p
}

// encoding checks that the interpreter can read a program that starts.
func (f *findings) encoding(path string, hooks []pull.Hook) {
	m := runnable.FindMisreading(path)
	if m != nil && m.Certain {
		f.Wrong(problemkind.TargetCannotStart, m.Do+". Earlier deliveries may count as accepted although the script has not done its work: holdmail hook log lists them, and holdmail hook replay ID runs one again",
			"%s; it is the target of %s", m.Cause, hookNames(hooks)).About(path)
		return
	}
	if m != nil {
		f.Hint(m.Do, "%s", m.Cause)
	}
	f.Hint(runnable.Caveat(path), "%s can be run, judging by %s; it was not started", path, runnable.Evidence) // the caveat is usually empty
}
