package opening

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
)

// Copy is a message that the reader has written. It has no number.
type Copy struct {
	Direction Direction `json:"direction"`
	To        did.ID    `json:"to"`
	Name      string    `json:"-"` // The name is that of the recipient, or "".
	Entry     string    `json:"-"` // The entry is the name of the copy in its folder.
	Letter    string    `json:"-"` // The letter is its id in the outbox, or "".
	Created   time.Time `json:"created"`
	Path      string    `json:"envelope"`
	Error     string    `json:"error,omitempty"` // The error says why the copy does not open.

	State  string `json:"state"`
	Reason string `json:"reason,omitempty"` // The reason may quote a relay.
	Remark string `json:"-"`                // The remark explains the state of a message that no relay has confirmed.
	// While the outbox has the message in parts, a relay has Uploaded of its UploadBytes.
	Uploaded, UploadBytes int64 `json:"-"`

	ID          string       `json:"id,omitempty"`
	Thread      string       `json:"thread,omitempty"`
	Text        *string      `json:"text,omitempty"`
	Cut         bool         `json:"cut,omitempty"` // The message had a longer text.
	Attachments []Attachment `json:"attachments,omitempty"`
}

// WriteJSON writes the copy as one line of JSON in ASCII.
func (c Copy) WriteJSON(w io.Writer) error { return writeJSON(w, c) }

// Print is like Message.Print.
func (c Copy) Print(w io.Writer, zone *time.Location, columns int) error {
	out := bufio.NewWriter(w)
	fmt.Fprintf(out, "Your message\nTo: %s\nDate: %s\n", cmp.Or(c.Name, string(c.To)), c.Created.In(zone).Format(timeLayout))
	if c.Remark != "" {
		fmt.Fprintf(out, "State: %s (%s)\n", c.State, c.Remark)
	}
	if c.Remark != "" && c.Reason != "" {
		fmt.Fprintf(out, "Reason: %s\n", displayname.Line(c.Reason))
	}
	if c.Error != "" {
		fmt.Fprintf(out, "Not opened: %s\n", displayname.Line(c.Error))
	}
	for _, a := range c.Attachments {
		fmt.Fprintf(out, "File: %s (%d bytes)\n", displayname.Line(a.Name), a.Bytes)
	}
	if c.Text != nil {
		printText(out, *c.Text, columns)
	}
	if c.Cut {
		out.WriteString("The copy has only the beginning of the text.\n")
	}
	out.WriteByte('\n')
	return out.Flush()
}
