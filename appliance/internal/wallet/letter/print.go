package letter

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

// Print writes the letter for a person, with times in a zone. With columns above 0 it breaks longer lines itself, because
// a terminal would continue them without the margin.
func (l Letter) Print(w io.Writer, zone *time.Location, columns int) error {
	out := bufio.NewWriter(w)
	fmt.Fprintf(out, "Message %d\n", l.Number)
	if l.Error == "" || l.Claimed != "" {
		fmt.Fprintf(out, "From: %s\n", l.Sender())
	}
	fmt.Fprintf(out, "Date: %s\n", l.date(zone))
	if l.Error != "" {
		fmt.Fprintf(out, "Not opened: %s\nKept in: %s\n", oneLine(l.Error), displayname.Line(l.Envelope))
	}
	for _, a := range l.Attachments {
		a.print(out, columns, l.Contact != "")
	}
	if l.Omitted > 0 {
		fmt.Fprintf(out, "File: %d more, which \"holdmail read %d\" saves\n", l.Omitted, l.Number)
	}
	if l.Text != nil {
		printText(out, *l.Text, columns)
	} else if l.Error == "" {
		fmt.Fprintf(out, "Type: %s\n", word(l.Type))
		printText(out, string(l.Body), columns)
	}
	out.WriteByte('\n')
	return out.Flush()
}

// Sender describes the sender in one escaped line. It begins with the verdict if a stranger has chosen the rest.
func (l Letter) Sender() string {
	claimed := word(l.Claimed)
	if id, err := did.Parse(l.Claimed); err == nil {
		claimed = string(id)
	}
	switch {
	case l.AfterChange:
		return "(from a former address of " + l.Former + ", first read after the change: somebody else may have its key) " + oneLine(string(l.From))
	case l.Former != "":
		return l.Former + " (proved, at an earlier address)"
	case l.Proved && l.Contact != "":
		return l.Contact + " (proved)"
	case l.Proved:
		return oneLine(string(l.From)) + " (proved)"
	case l.Weak:
		return "(not proved: a relay or another recipient of this sender could have made it) claims to be " + claimed
	case l.Claimed != "":
		return "(not proved) claims to be " + claimed
	}
	return "(not proved) anonymous"
}

// HasTwoDates reports whether the sender's time is so far from the arrival that the reader should see both.
func (l Letter) HasTwoDates() bool {
	return !l.Created.IsZero() && l.Created.Sub(l.Arrived).Abs() > lateAfter
}

func (l Letter) date(zone *time.Location) string {
	arrived := l.Arrived.In(zone).Format(timeLayout)
	created := l.Created.In(zone).Format(timeLayout)
	switch {
	case l.Created.IsZero():
		return arrived
	case l.HasTwoDates():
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
