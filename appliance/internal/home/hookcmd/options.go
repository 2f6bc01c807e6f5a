package hookcmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
)

// HelpVariables returns the texts that the help of Hooks takes from the table of senders.
func HelpVariables() map[string]string {
	return map[string]string{"senders": signature.Names(), "sendersWithTypes": signature.NamesWithTypes()}
}

// optionFlags are the flags that become the options in the line of a hook.
type optionFlags struct {
	To       []string `placeholder:"PROGRAM" sep:"none" help:"Program that gets the requests: a script such as ./deploy, or a web server such as 3000 (a port), localhost:3000/gh or a URL. Repeat the flag for several. The default is the program that holdmail pull has in --to or --exec."`
	Dir      string   `placeholder:"FOLDER" help:"Working folder of the script. While it is missing, events wait."`
	Env      []string `placeholder:"NAME=VALUE" sep:"none" help:"Variable for the script, such as 'TAG={ref}'. In the value, {ref} is a field of the event's JSON, {?name} is a parameter of its query, and {{ is a brace. Repeat the flag for several."`
	Verify   string   `placeholder:"SENDER" help:"Accept only requests that this sender has signed with the secret that you enter. The senders are ${senders}. With hmac:HEADER, that header must have an HMAC of the body. With token, the secret itself must be in the header Authorization, and with token:HEADER in that header. For teams, enter the bot's App ID, and for googlechat the project number, or url. With wechat:safe, only the safe mode passes."`
	On       []string `placeholder:"TYPE" sep:"none" help:"Pass on only events of these types, such as push,release, or invoice.* for all that begin alike. It needs --verify with one of these senders, which put the type into the field or header in brackets: ${sendersWithTypes}."`
	If       []string `placeholder:"FIELD=VALUE" sep:"none" help:"Pass on only events that have this value in this field of their JSON, such as ref=refs/heads/main. Commas allow several values, as in issue.state=open,closed. Repeat the flag for several conditions, which must all hold."`
	Match    []string `placeholder:"FIELD=PATTERN" sep:"none" help:"Like --if, but * stands for any text, as in 'ref=refs/tags/v*'. In the field, it stands for any element or member, as in 'commits.*.author.name=Ann'."`
	Unless   []string `placeholder:"FIELD=PATTERN" sep:"none" help:"Skip the events that would pass this as a --match. Repeat the flag for several reasons to skip."`
	MaxAge   string   `placeholder:"2m" help:"Do not pass on an event that is older than this. Use it for commands that must not run late, and not for deploys."`
	Order    string   `placeholder:"strict|latest" help:"With strict, later events wait for an earlier one that fails. With latest, only the newest of the waiting events runs. By default, later events run while a failed one waits for its next try, and a script does not get a failed push again once a later push to that branch or tag has succeeded."`
	Repeats  string   `placeholder:"withhold" help:"With withhold, requests with equal method, path, query and body are one event, which your program accepts once. Use it if each body has the event's own id, and not for a doorbell."`
	Answer   string   `placeholder:"output" help:"With output, a sender that waits gets what the script prints, so the script must print no secrets. By default, the sender gets only a status, and the output stays in the log."`
	Timeout  string   `placeholder:"10m" help:"How long the program may take for one event; the default is the --timeout of holdmail pull, usually 1h for a script, and 60s for a URL or with --max-age."`
	Deadline string   `placeholder:"3s" help:"How long the relay keeps a sender waiting for your program's answer before it answers 200 itself; at most 9s. The default is 9s, or less for senders that are known to give up sooner."`
	Paths    string   `placeholder:"PATH,..." help:"Accept only requests that add one of these paths to the hook's URL, such as /webhook/,/webhook-test/, and pass the path on to the program."`
	Ready    string   `placeholder:"STATUS|PATH" help:"Wait until the program has started: it must answer a GET with this HTTP status, such as 405, or answer a GET of this path, such as /healthz, with 200."`
}

// given returns the values of the flags on the command line, by the name of their option.
func (f optionFlags) given() map[string][]string {
	all := map[string][]string{
		"to": f.To, "dir": unlessEmpty(f.Dir), "env": f.Env, "verify": unlessEmpty(f.Verify),
		"on": f.On, "if": f.If, "match": f.Match, "unless": f.Unless,
		"max-age": unlessEmpty(f.MaxAge), "order": unlessEmpty(f.Order), "repeats": unlessEmpty(f.Repeats), "timeout": unlessEmpty(f.Timeout),
		"answer": unlessEmpty(f.Answer), "deadline": unlessEmpty(f.Deadline), "paths": unlessEmpty(f.Paths), "ready": unlessEmpty(f.Ready),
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
		if err := hookfile.CheckURLs(pull.Hook{To: h.To}); err != nil {
			return h, err
		}
	}
	return h, checkLine(h)
}

func setOption(h *pull.Hook, name, value string) (err error) {
	switch name {
	case "to":
		value, err = home.FullTarget(value)
	case "dir":
		value, err = home.FullPath(value)
	}
	if err != nil {
		return err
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
		return cmp.Or(errors.Unwrap(err), err) // without the number of the line
	}
	if len(read) != 1 || read[0].Line() != h.Line() {
		return errors.New("an option has a character that the hooks file cannot keep")
	}
	return nil
}

// checkScripts returns an error if a script among targets can never run with the options of a hook.
func checkScripts(h pull.Hook, targets []string) error {
	for _, script := range scriptsAmong(targets) {
		if err := script.CheckStart(h); errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return nil
}

func scriptsAmong(targets []string) (scripts []*program.Exec) {
	for _, to := range targets {
		path, isCommand := target.Command(to)
		if script, err := program.NewExec(path, 0, nil); isCommand && err == nil {
			scripts = append(scripts, script)
		}
	}
	return scripts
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

func signsURL(h pull.Hook) bool { return senderOf(h).SignsURL }

// senderOf returns the zero Sender for a hook without verify=.
func senderOf(h pull.Hook) signature.Sender {
	sender, _ := signature.Of(h.Verify)
	return sender
}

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
