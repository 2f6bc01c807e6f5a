package pagecmd

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// row is an event in the list.
type row struct {
	Number   uint64    `json:"number"`
	Received time.Time `json:"received"`
	Hook     string    `json:"hook"` // is a label
	Type     string    `json:"type"` // is "" unless the hook names a sender that has types
	Method   string    `json:"method"`
	Outcomes []outcome `json:"outcomes"`        // has one for each target
	Found    []excerpt `json:"found,omitempty"` // has one for each word of the search
}

// outcome is what became of an event at one target, in short.
type outcome struct {
	State   string    `json:"state"`
	Tone    tone      `json:"tone"`
	Tries   int       `json:"tries"`
	Running time.Time `json:"running,omitzero"` // since when
	Exit    string    `json:"exit,omitempty"`   // is the exit code of a script
	// MadeUpBy is the number of the delivery that makes up for a failure.
	MadeUpBy uint64 `json:"madeUpBy,omitempty"`
}

// rows never returns nil.
func (s *server) rows(entries []journal.Entry, m mask) []row {
	rows := make([]row, len(entries))
	for i, e := range entries {
		rows[i] = s.row(e, m)
	}
	return rows
}

func (s *server) row(e journal.Entry, m mask) row {
	r := row{Number: e.Number, Received: e.Received, Hook: s.label(e.Hook, e.HookHash), Type: m.show(e.Type), Method: e.Method, Outcomes: []outcome{}}
	for _, t := range e.Targets {
		r.Outcomes = append(r.Outcomes, outcomeOf(t))
	}
	return r
}

func outcomeOf(t journal.Target) outcome {
	o := outcome{State: deliverylog.AnswerText(t), Tries: t.Tries, Running: t.Running, MadeUpBy: t.MadeUpBy}
	if t.Exited && t.Running.IsZero() {
		o.Exit = fmt.Sprint(t.ExitCode)
	}
	switch alone := (journal.Entry{Targets: []journal.Target{t}}); {
	case t.State == journal.Accepted:
		o.State, o.Tone = strings.TrimSpace(o.State+" accepted"), good
	case !t.Running.IsZero(), t.MadeUpBy != 0:
	case t.Failed() || alone.Failing():
		o.Tone = bad
	}
	return o
}

// event is all about an event but its body.
type event struct {
	row
	Version    string      `json:"version"`
	DeliveryID string      `json:"deliveryId"`
	URL        string      `json:"url"`
	Bytes      int         `json:"bytes"` // of the body
	Signature  string      `json:"signature,omitempty"`
	Headers    [][2]string `json:"headers"`
	Results    []result    `json:"results"`
	Earlier    []result    `json:"earlier,omitempty"`  // has the results that replays on this page have replaced, the newest first
	Obstacle   string      `json:"obstacle,omitempty"` // says why it waits, if no try will
	IsReplayed bool        `json:"isReplayed"`         // is true from a replay until its first result
}

// result is what became of an event at one target.
type result struct {
	outcome
	To           string      `json:"to"`
	Error        string      `json:"error,omitempty"` // or the reason why it was not handed over
	Answer       string      `json:"answer,omitempty"`
	Stdout       string      `json:"stdout,omitempty"`
	KeptBack     bool        `json:"keptBack,omitempty"`
	Stderr       string      `json:"stderr,omitempty"`
	Cut          journal.Cut `json:"cut"`
	Superseded   int         `json:"superseded,omitempty"`
	Milliseconds int64       `json:"milliseconds"`
	LastTry      time.Time   `json:"lastTry,omitzero"`
	NextTry      time.Time   `json:"nextTry,omitzero"`
}

// colour matches the codes with which scripts colour their output.
var colour = lazy.Regexp(`\x1b\[[\d;]*[mK]`)

func (s *server) event(e journal.Entry, r webhook.Request, m mask) event {
	r = withShortHead(r)
	m = m.withCredentials(r, s.targetsOf(e))
	shown := event{
		row: s.row(e, m), Version: versionOf(e), DeliveryID: m.show(e.ID), URL: m.show(r.URL), Bytes: len(r.Body),
		Signature: signatureOf(e), Headers: [][2]string{}, Results: []result{}, Obstacle: m.show(s.withoutHook(e)),
	}
	for _, h := range r.Headers {
		shown.Headers = append(shown.Headers, [2]string{m.show(h[0]), m.showHeader(h[0], h[1])})
	}
	for _, t := range e.Targets {
		shown.Results = append(shown.Results, resultOf(t, m))
		if t.State == journal.Waiting && (t.Chosen || t.Marked) && t.Tries == 0 && t.Error == "" && shown.Obstacle == "" {
			shown.IsReplayed = true
		}
	}
	for _, t := range s.earlierTries(e) {
		t.NextTry, t.Running = time.Time{}, time.Time{}
		shown.Earlier = append(shown.Earlier, resultOf(t, m))
	}
	return shown
}

// These limits are above what senders need. Only a relay's own limits keep a request below them.
const (
	maxHeaders   = 500
	maxHeadBytes = 64 << 10 // for the URL, and for all headers
)

// withShortHead returns a request without the parts of its URL and its headers that are beyond the limits.
func withShortHead(r webhook.Request) webhook.Request {
	if start, rest := cutAt(r.URL, maxHeadBytes); rest != "" {
		r.URL = start + "…"
	}
	bytes := 0
	for i, h := range r.Headers {
		if bytes += len(h[0]) + len(h[1]); i == maxHeaders || bytes > maxHeadBytes {
			r.Headers = append(r.Headers[:i:i], [2]string{"…", fmt.Sprintf("%d more; holdmail hook show prints all", len(r.Headers)-i)})
			break
		}
	}
	return r
}

func resultOf(t journal.Target, m mask) result {
	output := func(text string) string {
		return m.showExcerpt(strings.ReplaceAll(colour().ReplaceAllString(text, ""), "\r\n", "\n"))
	}
	r := result{
		outcome: outcomeOf(t), To: m.show(t.To), Answer: output(t.Answer), Stdout: output(t.Stdout), Stderr: output(t.Stderr), Superseded: t.Superseded,
		Milliseconds: t.Took.Milliseconds(), LastTry: t.LastTry, KeptBack: t.KeptBack, Cut: t.Cut,
	}
	if t.To == "" {
		r.To = "the usual target of pull"
	}
	if t.State != journal.Accepted {
		r.Error = output(t.Error)
	}
	if t.State == journal.Waiting && t.Running.IsZero() {
		r.NextTry = t.NextTry
	}
	return r
}

func signatureOf(e journal.Entry) string {
	switch {
	case e.Unverified:
		return "wrong or missing"
	case e.Verified != "":
		return "verified, " + e.Verified
	}
	return ""
}

// versionOf returns a text that changes with each change of an event.
func versionOf(e journal.Entry) string {
	text, _ := json.Marshal(e) // fails only for a time that the log cannot have stored
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// versionIn returns the version of the entry with a number, or "" if it is missing.
func versionIn(entries []journal.Entry, number uint64) string {
	if i := slices.IndexFunc(entries, func(e journal.Entry) bool { return e.Number == number }); i >= 0 {
		return versionOf(entries[i])
	}
	return ""
}
