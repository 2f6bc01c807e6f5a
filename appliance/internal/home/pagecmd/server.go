package pagecmd

import (
	"cmp"
	"context"
	_ "embed" // for page.html
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

//go:embed page.html
var document string

const (
	screenRows  = 50               // of the list
	readTimeout = 30 * time.Second // for an answer from the log
)

// server answers the calls of the page.
type server struct {
	ctx       context.Context // ends with the command
	flags     deliverylog.Flags
	page      *localserver.Page
	log       *logReader
	relay     *relayWatch
	checks    checks
	searches  searches
	hooksFile string

	replaying sync.RWMutex // has a reader for each replay that runs

	mu    sync.Mutex                  // guards the rest
	hooks []pull.Hook                 // as they were last read without an error
	known map[string]pull.Hook        // each hook that was ever read, by its id
	ids   map[string]string           // of the hooks without a name, by their labels
	tries map[uint64][]journal.Target // has the results from before replays, by the numbers of events
}

func newServer(ctx context.Context, f deliverylog.Flags) (*server, error) {
	key, err := f.OpenKey()
	if err != nil {
		return nil, err
	}
	folder, err := f.StateFolder(f.State)
	if err != nil {
		return nil, err
	}
	hooksFile, err := f.HooksFile(f.Setting("HOLDMAIL_PULL_HOOKS"))
	if err != nil {
		return nil, err
	}
	s := &server{
		ctx: ctx, flags: f, page: localserver.NewPage(document, "holdmail hook page"), hooksFile: hooksFile,
		known: map[string]pull.Hook{}, ids: map[string]string{}, tries: map[uint64][]journal.Target{},
		log:   &logReader{folder: folder, key: key, hooksFile: hooksFile, answerTimeout: deliverylog.AnswerTimeout},
		relay: &relayWatch{ask: askRelay(f.Settings, f.Key, f.State)},
	}
	s.checks.run = s.findings
	return s, nil
}

func (s *server) handler() http.Handler {
	return s.page.Handler(map[string]http.HandlerFunc{
		"GET /state":                    s.answer(s.sendState),
		"GET /newer":                    s.answer(s.sendNewer),
		"GET /events/{number}":          s.answer(s.sendEvent),
		"GET /events/{number}/body":     s.answer(s.sendPart),
		"GET /events/{number}/download": s.answer(s.sendBody),
		"POST /events/{number}/replay":  s.answer(s.replay),
	})
}

// errNumber means that a call has something else in the place of a number.
var errNumber = errors.New("want a number")

// errNoEvent means that a call names an event that the log does not have.
var errNoEvent = errors.New("there is no such event in the log")

// answer returns a handler that sends the error of a call as text, which the page shows.
func (s *server) answer(call func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // otherwise the request ends with its ReadTimeout
		ctx, cancel := context.WithTimeoutCause(r.Context(), readTimeout, errors.New("the log does not answer"))
		defer cancel()
		switch err := call(w, r.WithContext(ctx)); {
		case errors.Is(err, errNumber):
			http.Error(w, err.Error(), http.StatusBadRequest)
		case errors.Is(err, errNoEvent):
			http.Error(w, err.Error(), http.StatusNotFound)
		case err != nil && s.ctx.Err() != nil:
			http.Error(w, "holdmail hook page has ended. Run it again to go on.", http.StatusServiceUnavailable)
		case err != nil:
			http.Error(w, maskFor(s.knownHooks()).show(err.Error()), http.StatusServiceUnavailable)
		}
	}
}

// parseNumber returns 0 for an empty text.
func parseNumber(text string) (uint64, error) {
	n, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 63)
	if err != nil {
		return 0, errNumber
	}
	return n, nil
}

// readHooks returns the hooks of the file. With an error it returns the earlier ones.
func (s *server) readHooks() ([]pull.Hook, error) {
	hooks, err := hookfile.Read(s.hooksFile)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.hooks = hooks
	}
	for _, h := range hooks {
		s.known[h.ID] = h
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return s.hooks, err
}

// knownHooks returns the hooks to mask: those of the file, and all that it has had. An editor empties it while saving.
func (s *server) knownHooks() []pull.Hook {
	_, _ = s.readHooks() // the state has the error
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.known))
}

// label returns what the page calls a hook. That is its name, unless the name is its id.
func (s *server) label(name, hash string) string {
	if hookhash.Text(name) != hash {
		return name
	}
	label := "unnamed " + hash[:6] // no name has a space
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ids[label] = name
	return label
}

// unnamed returns the hooks that label has got without a name, including removed ones.
func (s *server) unnamed() (hooks []pull.Hook) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.ids {
		hooks = append(hooks, pull.Hook{ID: id, Name: id})
	}
	return hooks
}

// nameOf is the opposite of label.
func (s *server) nameOf(label string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.ids[label], label)
}

// state is all that the page keeps up to date.
type state struct {
	Pull     card     `json:"pull"`
	Relay    card     `json:"relay"`
	Problems []string `json:"problems,omitempty"` // say why a part is missing
	Hooks    []string `json:"hooks,omitempty"`    // has labels
	Events   []row    `json:"events"`             // is null if the log cannot be read
	HasOlder bool     `json:"hasOlder"`
	// IsSearching means that the search has yet to look at older events. The next call goes on with it.
	IsSearching bool `json:"isSearching,omitempty"`
	// Findings has the problems and hints of doctor home at the time Checked.
	Findings []card    `json:"findings,omitempty"`
	Checked  time.Time `json:"checked,omitzero"`
	// IsChecking means that the page has changed since Checked, so the checks run again.
	IsChecking bool `json:"isChecking,omitempty"`
	// HandsOver is true while pull runs, or a replay in its place.
	HandsOver bool `json:"handsOver"`
	// First has the commands that lead to a first event.
	First []string `json:"first,omitempty"`
	// Open is the version of the event that the page shows, or "" if that is unknown.
	Open string `json:"open,omitempty"`
}

// sendState reads the parameters hook, failed, search and before for the list, and event for the number of the open event.
func (s *server) sendState(w http.ResponseWriter, r *http.Request) error {
	var now state
	before, err := parseNumber(r.FormValue("before"))
	if err != nil {
		now.Problems = append(now.Problems, "The address names no place in the list, so these are the newest events.")
	}
	open, _ := parseNumber(r.FormValue("event")) // the call for the event reports a wrong one
	hooks, errHooks := s.readHooks()
	for _, h := range hooks {
		now.Hooks = append(now.Hooks, s.label(h.Name, hookhash.Text(h.ID)))
	}
	chosen := s.choiceOf(r)
	entries, isSearching, errList := s.screen(r.Context(), chosen, before)
	now.IsSearching = isSearching
	known := s.knownHooks()
	m := maskFor(known, entries...)
	if errHooks != nil {
		now.Problems = append(now.Problems, "The hooks cannot be read: "+m.show(errHooks.Error()))
	}
	if errList != nil {
		now.Problems = append(now.Problems, "The log cannot be read: "+m.show(errList.Error()))
	} else {
		now.Events, now.HasOlder = s.rows(entries[:min(len(entries), screenRows)], m), len(entries) > screenRows
		now.Open = s.versionAt(r.Context(), open, entries)
		for i, e := range now.Events {
			now.Events[i].Found = chosen.search.result(e.Number).found
		}
	}
	if len(entries) == 0 {
		now.First = firstCommands(hooks, chosen.hook)
	}
	now.HandsOver = localserver.Listens(s.log.socket())
	if errors.Is(errList, errStuck) {
		now.Pull = stuckCard()
	} else {
		now.Pull = s.pullCard(now.HandsOver, entries, m)
	}
	now.Relay = s.relay.card(s.ctx, now.Pull.Tone == good, m)
	now.Findings, now.Checked, now.IsChecking = s.checks.cards(s.ctx, s.situation(r.Context(), now), maskFor(append(s.unnamed(), known...)))
	s.page.SendJSON(w, now)
	return nil
}

// versionAt returns the version of the event with a number, which may be among the listed ones. It is "" for the number 0.
func (s *server) versionAt(ctx context.Context, number uint64, listed []journal.Entry) string {
	if version := versionIn(listed, number); version != "" || number == 0 {
		return version
	}
	found, _ := s.log.list(ctx, query{before: number + 1, limit: 1}) // the page keeps what it shows
	return versionIn(found, number)
}

// firstCommands returns the commands that send an event to the hook with a name, or to any hook for "". It returns nil if
// no command can name that hook.
func firstCommands(hooks []pull.Hook, name string) []string {
	program := cli.ProgramName()
	for _, h := range hooks {
		if h.Name != h.ID && (name == "" || name == h.Name) {
			return []string{program + " hook test " + terminal.ShellWord(h.Name)}
		}
	}
	if name != "" {
		return nil
	}
	return []string{program + " hook new app --to 3000", program + " hook test app"}
}

// open returns the delivery that a call names, with its request and the mask for its body.
func (s *server) open(r *http.Request) (e journal.Entry, d pull.Delivery, m mask, err error) {
	return s.openNumber(r.Context(), r.PathValue("number"))
}

func (s *server) openNumber(ctx context.Context, text string) (e journal.Entry, d pull.Delivery, m mask, err error) {
	number, err := parseNumber(text)
	if err != nil {
		return e, d, m, err
	}
	found, err := s.log.request(ctx, number)
	if err != nil && s.log.lacks(ctx, number) {
		err = errNoEvent
	}
	if err != nil {
		return e, d, m, err
	}
	if d, err = pull.Open(s.log.key, found.Entry, found.Sealed); err != nil {
		return e, d, m, fmt.Errorf("opening event %d: %w", number, err)
	}
	return found.Entry, d, maskFor(s.knownHooks(), found.Entry).withIDOf(d.Request), nil
}

func (s *server) sendEvent(w http.ResponseWriter, r *http.Request) error {
	e, d, m, err := s.open(r)
	if err != nil {
		return err
	}
	s.page.SendJSON(w, s.event(e, d.Request, m))
	return nil
}

// withoutHook returns why an event waits if the hooks file lacks its hook, and otherwise "".
func (s *server) withoutHook(e journal.Entry) string {
	hooks, err := s.readHooks()
	waits := slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.State == journal.Waiting && !t.Extra })
	if !waits || err != nil || slices.ContainsFunc(hooks, func(h pull.Hook) bool { return deliverylog.IsOf(e, h) }) {
		return ""
	}
	return fmt.Sprintf("Its hook is not in %s, so only a pull with another hooks file can hand it over. To send it to a program, run %s hook replay %d --to URL.",
		s.hooksFile, cli.ProgramName(), e.Number)
}

// targetsOf returns the targets of an event. For the usual one it returns what pull last had, and what a replay would take.
func (s *server) targetsOf(e journal.Entry) (targets []string) {
	for _, t := range e.Targets {
		targets = append(targets, t.To)
	}
	if !slices.Contains(targets, "") {
		return targets
	}
	if last := s.lastStatus(); last != nil {
		targets = append(targets, last.Target)
	}
	return append(targets, s.flags.Setting("HOLDMAIL_PULL_TO"))
}

// sendPart sends the part of a body that begins with the line in the parameter from.
func (s *server) sendPart(w http.ResponseWriter, r *http.Request) error {
	from, err := parseNumber(r.FormValue("from"))
	if err != nil {
		return err
	}
	_, d, m, err := s.open(r)
	if err != nil {
		return err
	}
	s.page.SendJSON(w, partOf(d.Request, m, int(from)))
	return nil
}

// sendBody sends a body exact to the byte. The sender chooses neither its type nor its name.
func (s *server) sendBody(w http.ResponseWriter, r *http.Request) error {
	e, d, _, err := s.open(r)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=event-%d.bin", e.Number))
	_, _ = w.Write(d.Request.Body) // fails if the browser has gone
	return nil
}
