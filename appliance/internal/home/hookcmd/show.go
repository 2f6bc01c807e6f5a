package hookcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// hookShow prints the request of a delivery.
type hookShow struct {
	deliverylog.Flags
	ID    string `arg:"" help:"Number of the delivery in the column ID of hook log. The value of its header Holdmail-Delivery-Id works too."`
	To    string `placeholder:"URL" env:"HOLDMAIL_PULL_TO" help:"URL that the curl command calls if the hook has no --to of its own."`
	Hooks string `placeholder:"FILE" env:"HOLDMAIL_PULL_HOOKS" help:"Hooks file; the default is ${folder}hooks."`
	Body  bool   `help:"Print only the body. A file or a pipe gets its exact bytes, and a terminal shows control characters as escapes."`
}

// AfterApply lets --to take what it takes in pull.
func (s *hookShow) AfterApply() error { return home.CompleteTo(s.Settings, &s.To) }

// Run prints a command for curl. What became of the delivery goes to standard error, so that a shell can run
// the output.
func (s hookShow) Run(ctx context.Context) error {
	key, err := s.OpenKey()
	if err != nil {
		return err
	}
	var found history.Request
	err = s.Use(ctx, func(log deliverylog.Log) (err error) {
		found, err = log.Request(ctx, s.ID)
		return err
	})
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	d, err := openFor(s.hooks(), key, found.Entry, found.Sealed)
	if err != nil {
		return err
	}
	if s.Body {
		return printBody(d.Request.Body)
	}
	r, err := s.request(ctx, found.Entry, d)
	if err != nil {
		return err
	}
	table := deliverylog.Table{Remarks: cli.IsTerminal(os.Stderr)}
	fmt.Fprint(os.Stderr, table.Heading(), table.Rows(found.Entry), outputText(found.Entry))
	_, err = fmt.Println(curl(r, d.Request.Body))
	return err
}

// printBody prints a body as it is, unless a terminal would take a part of it for a command.
func printBody(body []byte) error {
	if !cli.IsTerminal(os.Stdout) {
		_, err := os.Stdout.Write(body)
		return err
	}
	text := terminal.Text(string(body))
	if _, err := fmt.Println(strings.TrimSuffix(text, "\n")); err != nil {
		return err
	}
	if text != string(body) {
		cli.Tell("invisible characters are escaped here; a file or a pipe gets the exact body")
	}
	return nil
}

// outputText returns what the programs of a delivery have written in their last tries.
func outputText(e journal.Entry) (text string) {
	for _, t := range e.Targets {
		name := cmp.Or(deliverylog.WithoutPassword(t.To), "the program")
		text += stdoutText("standard output of "+name, t) + streamText("standard error of "+name, t.Stderr, t.Cut.Stderr)
	}
	return text
}

// stdoutText is streamText for the standard output of a target. It says if the output was kept back.
func stdoutText(heading string, t journal.Target) string {
	text := streamText(heading, t.Stdout, t.Cut.Stdout)
	if text != "" && t.KeptBack {
		text += "this output was kept back from the sender; only a hook with --answer output passes it on\n"
	}
	return text
}

// streamText returns the output of a program below a heading, escaped and indented, or "" if there is none.
func streamText(heading, output string, isCut bool) string {
	output = strings.TrimRight(strings.ReplaceAll(output, "\r\n", "\n"), "\r\n")
	if output == "" {
		return ""
	}
	if isCut {
		heading += " (its start was cut off)"
	}
	return terminal.Text(fmt.Sprintf("%s:\n    %s\n", heading, strings.ReplaceAll(output, "\n", "\n    ")))
}

// hooks returns the hooks, whose secrets re-sign a request. A delivery can be shown without its hook.
func (s hookShow) hooks() []pull.Hook {
	path, _ := s.HooksFile(s.Hooks)
	hooks, _ := hookfile.Read(path)
	return hooks
}

// usualTarget returns the URL of the flag, or else the one that pull has last used.
func (s hookShow) usualTarget() string {
	state, err := s.StateFolder(s.State)
	if s.To != "" || err != nil {
		return s.To
	}
	last, _ := home.ReadStatus(filepath.Join(state, settings.StatusName))
	if last != nil {
		return last.Target
	}
	return ""
}

// request returns the request as the first program would get it now. If that program is not an HTTP server, it returns
// the request that the sender sent to the relay.
func (s hookShow) request(ctx context.Context, e journal.Entry, d pull.Delivery) (*http.Request, error) {
	to := s.usualTarget()
	if len(e.Targets) > 0 {
		own := e.Targets[0].To
		if d.Hook.ID != "" && !slices.Contains(d.Hook.To, own) { // the hook's targets have changed since
			own = append(d.Hook.To, "")[0] // its first target, or "" if it has none
		}
		to, d.Repeat = cmp.Or(own, to), e.Targets[0].Marked
	}
	if strings.HasPrefix(to, "http") {
		handler, err := program.NewHTTP(to, time.Second)
		if err != nil {
			return nil, err
		}
		return handler.Request(ctx, d)
	}
	r, err := http.NewRequestWithContext(ctx, d.Request.Method, d.Request.URL, nil)
	if err != nil {
		return nil, err
	}
	for _, h := range d.Request.Headers {
		r.Header.Add(h[0], h[1])
	}
	r.Header.Del("Content-Length") // curl adds it
	return r, nil
}

// curlHeaders returns the values of --header with which curl sends the headers of a request, and no others.
func curlHeaders(r *http.Request, bodyBytes int) (headers []string) {
	head := r.Header.Clone()
	if head.Get("User-Agent") == "" { // which Go omits
		head.Del("User-Agent")
	}
	for _, name := range slices.Sorted(maps.Keys(head)) {
		for _, value := range head[name] {
			headers = append(headers, curlHeader(name, value))
		}
	}
	for _, name := range curlDefaults(bodyBytes) {
		if _, set := head[name]; !set {
			headers = append(headers, name+":") // curl sends no such header
		}
	}
	return headers
}

// curlHeader returns a header in the form of curl, in which a semicolon stands for an empty value.
func curlHeader(name, value string) string {
	if value == "" {
		return name + ";"
	}
	return name + ": " + value
}

// curlDefaults returns the headers that curl adds to a request.
func curlDefaults(bodyBytes int) []string {
	headers := []string{"Accept", "User-Agent"}
	if bodyBytes > 0 {
		headers = append(headers, "Content-Type")
	}
	if bodyBytes > 1<<20 {
		headers = append(headers, "Expect")
	}
	return headers
}

// openFor is like pull.Open, with the hook among hooks that the delivery was sent to.
func openFor(hooks []pull.Hook, key seal.Key, e journal.Entry, sealed []byte) (pull.Delivery, error) {
	d, err := pull.Open(key, e, sealed)
	if i := slices.IndexFunc(hooks, func(h pull.Hook) bool { return hookhash.Text(h.ID) == e.HookHash }); i >= 0 {
		d.Hook = hooks[i]
		d.Verified = e.Verified != "" && e.Verified == hooks[i].Verify
	}
	return d, err
}
