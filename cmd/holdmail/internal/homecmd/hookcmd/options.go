package hookcmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
	"github.com/holdmail/holdmail/appliance/webhook/pull/target"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/deliverylog"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/home"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/service"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/lazy"
)

// HelpVariables returns the texts that the help of Hooks takes from the table of senders.
func HelpVariables() map[string]string {
	all, withTypes := pull.Senders()
	return map[string]string{"senders": all, "sendersWithTypes": withTypes}
}

// optionFlags are the flags that become the options in the line of a hook.
type optionFlags struct {
	To       []string `placeholder:"PROGRAM" sep:"none" help:"Program that gets the requests: a script such as ./deploy, or a web server such as 3000 (a port), localhost:3000/gh or a URL. Repeat the flag for several. The default is the program that holdmail pull has in --to or --exec."`
	Verify   string   `placeholder:"SENDER" help:"Accept only requests that this sender has signed with the secret that you enter. The senders are ${senders}."`
	On       []string `placeholder:"TYPE" sep:"none" help:"Pass on only events of these types, such as push,release, or invoice.* for all that begin alike. It needs --verify with one of these senders, which put the type into the field or header in brackets: ${sendersWithTypes}."`
	If       []string `placeholder:"FIELD=VALUE" sep:"none" help:"Pass on only events that have this value in this field of their JSON, such as ref=refs/heads/main. Commas allow several values, as in issue.state=open,closed. Repeat the flag for several conditions, which must all hold."`
	Order    string   `placeholder:"strict|latest" help:"With strict, later events wait for an earlier one that fails. With latest, only the newest of the waiting events runs. By default, later events run while a failed one waits for its next try."`
	Timeout  string   `placeholder:"10m" help:"How long the program may take for one event; the default is the --timeout of holdmail pull, usually 60s."`
	Deadline string   `placeholder:"3s" help:"How long the relay keeps a sender waiting for your program's answer before it answers 200 itself; at most 9s. The default is 9s, or less for senders that are known to give up sooner."`
	Paths    string   `placeholder:"PATH,..." help:"Accept only requests that add one of these paths to the hook's URL, such as /webhook/,/webhook-test/, and pass the path on to the program."`
	Ready    string   `placeholder:"STATUS|PATH" help:"Wait until the program has started: it must answer a GET with this HTTP status, such as 405, or answer a GET of this path, such as /healthz, with 200."`
}

// given returns the values of the flags on the command line, by the name of their option.
func (f optionFlags) given() map[string][]string {
	all := map[string][]string{
		"to": f.To, "verify": unlessEmpty(f.Verify), "on": f.On, "if": f.If,
		"order": unlessEmpty(f.Order), "timeout": unlessEmpty(f.Timeout),
		"deadline": unlessEmpty(f.Deadline), "paths": unlessEmpty(f.Paths), "ready": unlessEmpty(f.Ready),
	}
	maps.DeleteFunc(all, func(_ string, values []string) bool { return len(values) == 0 })
	return all
}

func unlessEmpty(value string) []string {
	if value == "" {
		return nil
	}
	return []string{value}
}

// apply returns a hook in which the flags have replaced the options that they name.
func (f optionFlags) apply(h pull.Hook) (pull.Hook, error) {
	given := f.given()
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if err := h.Unset(name); err != nil {
			return h, err
		}
		for _, value := range given[name] {
			if err := setOption(&h, name, value); err != nil {
				return h, fmt.Errorf("--%s: %w", name, err)
			}
		}
	}
	if len(f.To) > 0 { // a mistyped URL that the hook has already does not stop another change
		if err := (pull.Hook{To: h.To}).CheckURLs(); err != nil {
			return h, err
		}
	}
	return h, checkLine(h)
}

func setOption(h *pull.Hook, name, value string) (err error) {
	if name == "to" {
		if value, err = home.FullTarget(value); err != nil {
			return err
		}
	}
	return h.Set(name, value)
}

// checkLine returns an error unless the options of a hook fit together, and pull would read its line as this hook.
func checkLine(h pull.Hook) error {
	if len(h.On) > 0 && h.Verify == "" {
		return errors.New("--on needs --verify, such as --verify github, because each sender puts the type of an event in another place; to filter without it, use --if")
	}
	read, err := pull.ParseHooks(strings.NewReader(h.Line()))
	if err != nil {
		return errors.New(strings.Replace(strings.TrimPrefix(err.Error(), "line 1: "), "on= ", "--on ", 1))
	}
	if len(read) != 1 || read[0].Line() != h.Line() {
		return errors.New("an option has a character that the hooks file cannot keep")
	}
	return nil
}

// withRelay returns a hook that remembers the URL of the relay, if its sender signs that URL. pull may use another.
func withRelay(h pull.Hook, relay string) (pull.Hook, error) {
	if !signsURL(h) || relay == "" {
		return h, nil
	}
	if err := h.Set("relay", relay); err != nil {
		return h, fmt.Errorf("--relay: %w", err)
	}
	return h, nil
}

func signsURL(h pull.Hook) bool { return h.Verify == "twilio" }

// optionsText returns the options of a hook as they are in its line, without passwords.
func optionsText(h pull.Hook) string {
	h.To = slices.Clone(h.To)
	for i, to := range h.To {
		h.To[i] = shownTarget(to)
	}
	return strings.TrimSpace(strings.TrimPrefix(h.Line(), pull.Hook{Name: h.Name, ID: h.ID}.Line()))
}

func shownTarget(to string) string {
	if u, err := target.ParseURL(to); err == nil {
		return u.String()
	}
	return deliverylog.WithoutPassword(to)
}

// warnOfOptions prints a warning for each likely mistake in the options of a hook.
func warnOfOptions(h pull.Hook) {
	warnOfPrograms(h.To)
	if filter := wideFilter(h); h.Order == "latest" && filter != "" {
		cli.Warn("%s lets several kinds of event pass, and --order latest runs only the newest of them all, "+
			"so a release may take the place of a push; if each kind must run, create a hook for each", filter)
	}
	for _, doubt := range doubtsOfFilter(h) {
		cli.Warn("%s", doubt)
	}
}

// withoutEscapes removes the escaped separators from a condition.
func withoutEscapes(condition string) string {
	return strings.NewReplacer(`\\`, "_", `\,`, "_", `\=`, "_").Replace(condition)
}

// pushType matches the types that forges give to a push.
var pushType = lazy.Regexp(`(?i)^(push|repo:(push|refs_changed))\b`)

// doubtsOfFilter returns a text for each part of a filter that is valid, but seldom what the owner means.
func doubtsOfFilter(h pull.Hook) (doubts []string) {
	if h.Order == "latest" && len(h.On)+len(h.If) == 0 && slices.Contains([]string{"github", "gitlab", "bitbucket"}, h.Verify) {
		doubts = append(doubts, "with --order latest and no filter, an event of any type or branch takes the place of those that wait; choose the events that count with --on and --if")
	}
	if h.Order == "latest" && len(h.If) == 0 && slices.ContainsFunc(h.On, pushType().MatchString) {
		doubts = append(doubts, "with --order latest, a push to any branch takes the place of those that wait; name your branch with --if, such as --if ref=refs/heads/main")
	}
	if types := strings.Join(h.On, ","); strings.Contains(types, " ") && h.Verify != "gitlab" {
		doubts = append(doubts, fmt.Sprintf("--on %q has a type with a space; separate several types with commas", types))
	}
	seen := map[string]bool{}
	for _, condition := range h.If {
		field, values, _ := strings.Cut(withoutEscapes(condition), "=")
		doubt := ""
		switch {
		case seen[field]:
			doubt = "names a field again, and all --if must hold; to allow one of several values, write them with commas"
		case strings.HasSuffix(values, "*") || strings.Contains(values, "*,"):
			doubt = "wants a * in the value: only --on has patterns"
		case strings.HasPrefix(values, "="):
			doubt = "wants a value that begins with =; write one equals sign"
		case strings.Contains(values[strings.Index(values+",", ","):], "="):
			doubt = "has values of one field only; for another field, repeat --if"
		case strings.HasPrefix(values, " ") || strings.Contains(values, ", "):
			doubt = `wants a value that begins with a space; write a comma within a value as \,`
		}
		seen[field] = true
		if doubt != "" {
			doubts = append(doubts, fmt.Sprintf("--if %q %s", condition, doubt))
		}
	}
	return doubts
}

// wideFilter returns the flag of a filter that has several values, or "".
func wideFilter(h pull.Hook) string {
	if types := strings.Join(h.On, ","); strings.ContainsAny(types, ",*") {
		return "--on " + types
	}
	for _, condition := range h.If {
		if _, values, _ := strings.Cut(withoutEscapes(condition), "="); strings.Contains(values, ",") {
			return "--if " + condition
		}
	}
	return ""
}

// warnOfPrograms prints what the owner must know about the programs among targets, each text once.
func warnOfPrograms(targets []string) {
	said := map[string]bool{"": true}
	for _, to := range targets {
		path, isCommand := target.Command(to)
		if !isCommand {
			continue
		}
		if err := program.Check(path); err != nil {
			cli.Warn("events will wait, because the program cannot run: %v", err)
		}
		if doubt, advice := service.DoubtAccess(path); doubt != "" {
			cli.Warn("%s: %s", doubt, advice)
		}
		for caveat := range strings.SplitSeq(program.Caveat(path), "\n") {
			if !said[caveat] {
				said[caveat] = true
				cli.Warn("%s", caveat)
			}
		}
	}
}
