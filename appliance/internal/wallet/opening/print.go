package opening

import (
	"bufio"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
)

const (
	timeLayout = "2006-01-02 15:04:05 MST"
	// lateAfter is how far the sender's time may be from the arrival time before both are shown.
	lateAfter = 10 * time.Minute
)

// Print writes the message for a person, with times in a zone. With columns above 0 it breaks longer lines itself, because
// a terminal would continue them without the margin.
func (msg Message) Print(w io.Writer, zone *time.Location, columns int) error {
	out := bufio.NewWriter(w)
	fmt.Fprintf(out, "Message %d\n", msg.Number)
	if msg.Error == "" || msg.Claimed != "" {
		fmt.Fprintf(out, "From: %s\n", msg.Sender())
	}
	fmt.Fprintf(out, "Date: %s\n", msg.date(zone))
	if msg.Error != "" {
		fmt.Fprintf(out, "Not opened: %s\nKept in: %s\n", oneLine(msg.Error), displayname.Line(msg.Envelope))
	}
	for _, a := range msg.Attachments {
		a.print(out, columns, msg.Contact != "")
	}
	if msg.Omitted > 0 {
		fmt.Fprintf(out, "File: %d more, which \"holdmail read %d\" saves\n", msg.Omitted, msg.Number)
	}
	if msg.Text != nil {
		printText(out, *msg.Text, columns)
	} else if msg.Error == "" {
		fmt.Fprintf(out, "Type: %s\n", word(msg.Type))
		printText(out, string(msg.Body), columns)
	}
	out.WriteByte('\n')
	return out.Flush()
}

// Sender describes the sender in one escaped line. It begins with the verdict if a stranger has chosen the rest.
func (msg Message) Sender() string {
	claimed := word(msg.Claimed)
	if id, err := did.Parse(msg.Claimed); err == nil {
		claimed = string(id)
	}
	switch {
	case msg.AfterChange:
		return "(from a former address of " + msg.Former + ", first read after the change: somebody else may have its key) " + oneLine(string(msg.From))
	case msg.Former != "":
		return msg.Former + " (proved, at an earlier address)"
	case msg.Proved && msg.Contact != "":
		return msg.Contact + " (proved)"
	case msg.Proved:
		return oneLine(string(msg.From)) + " (proved)"
	case msg.Weak:
		return "(not proved: a relay or another recipient of this sender could have made it) claims to be " + claimed
	case msg.Claimed != "":
		return "(not proved) claims to be " + claimed
	}
	return "(not proved) anonymous"
}

// HasTwoDates reports whether the sender's time is so far from the arrival that the reader should see both.
func (msg Message) HasTwoDates() bool {
	return !msg.Created.IsZero() && msg.Created.Sub(msg.Arrived).Abs() > lateAfter
}

func (msg Message) date(zone *time.Location) string {
	arrived := msg.Arrived.In(zone).Format(timeLayout)
	created := msg.Created.In(zone).Format(timeLayout)
	switch {
	case msg.Created.IsZero():
		return arrived
	case msg.HasTwoDates():
		return created + " by the sender's clock, arrived " + arrived
	default:
		return created
	}
}

func (a Attachment) print(out *bufio.Writer, columns int, ofContact bool) {
	label := "File:"
	if a.IsFolder {
		label = "Folder:"
	}
	text := a.describe()
	// Where a terminal breaks the line, a stranger's name with spaces could pass for a line of the program.
	mayBreak := columns > 0 && len(label)+len(text) >= columns
	if mayBreak && !ofContact && strings.Contains(filepath.Base(a.Path), " ") {
		fmt.Fprintln(out, label)
		printLine(out, text, columns)
	} else {
		fmt.Fprintln(out, label, text)
	}
	if a.NotUnpacked != "" {
		fmt.Fprintf(out, "Not unpacked: %s\n", displayname.Line(a.NotUnpacked))
	}
}

func (a Attachment) describe() string {
	switch {
	case a.Path != "":
		return fmt.Sprintf("%s (%d bytes)", displayname.Line(a.Path), a.Bytes)
	case a.Error != "":
		return fmt.Sprintf("%s is not saved: %s", word(a.Name), displayname.Line(a.Error))
	}
	return fmt.Sprintf("%s is a link, which is not fetched: %s", word(a.Name), word(a.Links[0]))
}

// word returns a stranger's text in quotes, short and without spaces that could push it to the start of a line.
func word(text string) string {
	return `"` + strings.NewReplacer(" ", `\x20`, `"`, `\"`).Replace(terminal.Line(text)) + `"`
}

func oneLine(text string) string { return strings.Join(strings.Fields(terminal.Text(text)), " ") }
