package deliverylog

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// deliveryRow has the columns of the log of deliveries. A line is complete when it is printed, so a long
// value moves the columns after it. The third value is the whole column of the type, or "".
const deliveryRow = "%-15s  %-12s  %s%-6s  %-20s  %-10s  %-12s  %-8s  %-5s  %s"

// Table prints deliveries in columns. Programs rely on the columns of the zero Table.
type Table struct {
	Types   bool // adds a column with the type of each event
	Remarks bool // names the delivery that makes up for a failure, and marks output that was kept back
}

func (table Table) typeColumn(text string) string {
	if !table.Types {
		return ""
	}
	return fmt.Sprintf("%-14s  ", terminal.Line(cmp.Or(text, "-")))
}

// Heading returns the names of the columns.
func (table Table) Heading() string {
	return fmt.Sprintf(deliveryRow, "TIME", "HOOK", table.typeColumn("TYPE"), "METHOD", "PATH", "SIZE", "ANSWER", "DURATION", "TRIES", "ID\n")
}

// Rows returns a line for each target of a delivery.
func (table Table) Rows(e journal.Entry) (rows string) {
	for _, t := range e.Targets {
		rows += table.targetRow(e, t)
	}
	return rows
}

// LastTried returns the target of a delivery that was tried last.
func LastTried(e journal.Entry) journal.Target {
	return slices.MaxFunc(e.Targets, func(a, b journal.Target) int { return a.LastTry.Compare(b.LastTry) })
}

// targetRow returns a line about a delivery at one of its targets. Senders choose most of its texts.
func (table Table) targetRow(e journal.Entry, t journal.Target) string {
	last := fmt.Sprint(e.Number)
	if len(e.Targets) > 1 || t.Extra {
		last += "  " + cmp.Or(WithoutPassword(t.To), "HOLDMAIL_PULL_TO")
	}
	if t.Running.IsZero() {
		last += reasonText(t)
	} else {
		last += "  running since " + t.Running.Local().Format(time.Stamp)
	}
	if table.Remarks && t.MadeUpBy != 0 {
		last += fmt.Sprintf("  (id %d makes up for it)", t.MadeUpBy)
	}
	if table.Remarks && t.KeptBack && t.State == journal.Accepted {
		last += "  (output kept back)"
	}
	if t.Superseded > 0 {
		last += fmt.Sprintf("  (in the place of %d older)", t.Superseded)
	}
	return fmt.Sprintf(deliveryRow, e.Received.Local().Format(time.Stamp), terminal.Line(e.Hook), table.typeColumn(e.Type), terminal.Line(e.Method),
		terminal.Line(cmp.Or(e.Path, "/")), spelling.SizeText(e.Size), AnswerText(t), took(t), fmt.Sprint(t.Tries), terminal.Line(last)+"\n")
}

// reasonText returns the end of a row, which says why a target has not accepted a delivery.
func reasonText(t journal.Target) (text string) {
	words := lastLine(t.Stderr)
	if t.Error != "" && t.State != journal.Accepted {
		text, words = "  "+t.Error, cmp.Or(words, lastLine(t.Stdout))
	} else if t.Answer != "" {
		text = "  " + strings.Join(strings.Fields(t.Answer), " ")
	}
	if words != "" && t.State != journal.Accepted {
		text += ": " + words
	}
	return text
}

// lastLine returns the last line of a program's output that is not blank. A progress bar ends its lines with \r.
func lastLine(output string) string {
	output = strings.TrimSpace(output)
	return strings.TrimSpace(output[strings.LastIndexAny(output, "\r\n")+1:])
}

// AnswerText returns what a target answered, and what follows from that.
func AnswerText(t journal.Target) string {
	if t.State == journal.Waiting && !t.Running.IsZero() {
		return "running"
	}
	words := map[journal.State]string{
		journal.Waiting: "waits", journal.Accepted: "", journal.Refused: "refused", journal.SetAside: "set aside", journal.Repeat: "repeat",
		journal.Skipped: "skipped", journal.Superseded: "superseded", journal.Dropped: "dropped",
	}
	answer := ""
	if t.Status != 0 {
		answer = fmt.Sprint(t.Status, " ")
	}
	return strings.TrimSpace(answer + words[t.State])
}

// took returns the duration of the last try, or "-" before the first.
func took(t journal.Target) string {
	if t.Tries == 0 {
		return "-"
	}
	return t.Took.Round(time.Millisecond).String()
}

// WithoutPassword returns a target without the password in its URL.
func WithoutPassword(to string) string {
	if u, err := url.Parse(to); err == nil && u.User != nil {
		return u.Redacted()
	}
	return to
}

// Delivery is a delivery in the output of holdmail hook log --json.
type Delivery struct {
	ID         uint64         `json:"id"`
	DeliveryID string         `json:"deliveryId"` // given by the relay
	Received   time.Time      `json:"received"`
	Hook       string         `json:"hook"`
	Method     string         `json:"method"`
	Path       string         `json:"path"`
	Bytes      int64          `json:"bytes"`
	Targets    []loggedTarget `json:"targets"`
	Type       string         `json:"type,omitempty"` // of the event
}

type loggedTarget struct {
	To           string        `json:"to"`
	State        journal.State `json:"state"`
	Status       int           `json:"status,omitempty"`
	Error        string        `json:"error,omitempty"`
	Answer       string        `json:"answer,omitempty"`
	Milliseconds int64         `json:"milliseconds"`
	Tries        int           `json:"tries"`
	NextTry      time.Time     `json:"nextTry,omitzero"`
	Stderr       string        `json:"stderr,omitempty"`     // the end of it
	Superseded   int           `json:"superseded,omitempty"` // counts the older events that this one has replaced
	Stdout       string        `json:"stdout,omitempty"`     // the end of it
	RunningSince time.Time     `json:"runningSince,omitzero"`
	MadeUpBy     uint64        `json:"madeUpBy,omitempty"` // the id of the delivery that makes up for this failure
	KeptBack     bool          `json:"keptBack,omitempty"` // the hook did not pass Stdout on to senders
}

// NewDelivery returns a delivery for encoding as JSON.
func NewDelivery(e journal.Entry) Delivery {
	d := Delivery{ID: e.Number, DeliveryID: e.ID, Received: e.Received, Hook: e.Hook, Method: e.Method, Path: e.Path, Bytes: e.Size, Targets: []loggedTarget{}, Type: e.Type}
	for _, t := range e.Targets {
		d.Targets = append(d.Targets, loggedTarget{
			WithoutPassword(t.To), t.State, t.Status, t.Error, t.Answer, t.Took.Milliseconds(), t.Tries, t.NextTry, t.Stderr, t.Superseded, t.Stdout,
			t.Running, t.MadeUpBy, t.KeptBack,
		})
	}
	return d
}
