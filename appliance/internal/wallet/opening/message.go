// Package opening opens the envelopes of an inbox, and prints them for a person or for a script.
//
// All that a message says is a stranger's text. The package makes no requests: its caller looks up senders.
package opening

import (
	"encoding/json"
	"io"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

// Message is what the reader learns about one envelope.
type Message struct {
	Direction Direction `json:"direction,omitempty"` // It is set only in a conversation.

	Number   int       `json:"number"`
	New      bool      `json:"new"`
	Arrived  time.Time `json:"arrived"`
	Envelope string    `json:"envelope"`        // the path of its file
	Error    string    `json:"error,omitempty"` // why it does not open
	Cause    error     `json:"-"`               // of Error

	Proved  bool   `json:"proved"`
	From    did.ID `json:"from,omitempty"`    // only if Proved
	Contact string `json:"contact,omitempty"` // the name of From
	Claimed string `json:"claimed,omitempty"` // the sender that is not proved
	Weak    bool   `json:"weak,omitempty"`    // it is from Claimed, or from one of its relays or recipients
	// Name is what a sender that is not proved has typed into the form. It is set only with Opener.InMemory, and by Outline.
	Name string `json:"-"`

	// Former is the name of the contact that once had the DID in From. It is set only in a conversation and on the page.
	Former string `json:"former,omitempty"`
	// AfterChange means that the contact had another DID already when the message was first shown. It needs Former.
	AfterChange bool `json:"afterChange,omitempty"`
	// FromPrior is the header by which the sender claims to succeed another DID. It is not checked.
	FromPrior string `json:"-"`

	ID      string          `json:"id,omitempty"`
	Type    string          `json:"type,omitempty"`
	Thread  string          `json:"thread,omitempty"`
	Created time.Time       `json:"created,omitzero"`
	Text    *string         `json:"text,omitempty"`
	Body    json.RawMessage `json:"body,omitempty"` // of a message without Text

	Attachments []Attachment `json:"attachments,omitempty"`
	Omitted     int          `json:"omitted,omitempty"` // the number of further attachments
}

// Direction tells the two sides of a conversation apart.
type Direction string

// The directions of a message.
const (
	Received Direction = "received"
	Sent     Direction = "sent"
)

// Attachment is a file of a Message.
type Attachment struct {
	Name      string   `json:"name"` // as the sender has written it
	MediaType string   `json:"mediaType,omitempty"`
	Bytes     int64    `json:"bytes"`
	Path      string   `json:"path,omitempty"`  // where it is saved
	Links     []string `json:"links,omitempty"` // which are not fetched
	Error     string   `json:"error,omitempty"` // why it is not saved
	Content   []byte   `json:"-"`               // only with Opener.InMemory
	Parts     *Parts   `json:"-"`               // stands in for Content if the file has come in parts, and none is missing

	IsFolder    bool   `json:"folder,omitempty"`      // Path is an unpacked folder, and Bytes the size of its ZIP
	NotUnpacked string `json:"notUnpacked,omitempty"` // why Path is the ZIP of a folder
}

// WriteJSON writes the message as one line of JSON in ASCII.
func (msg Message) WriteJSON(w io.Writer) error { return writeJSON(w, msg) }

func writeJSON[T Message | Copy](w io.Writer, msg T) error {
	encoder := json.NewEncoder(terminal.JSON(w))
	encoder.SetEscapeHTML(false)
	return encoder.Encode(msg)
}
