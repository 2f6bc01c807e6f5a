package didcrypt

import (
	"encoding/json/jsontext"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/did"
)

// BasicType is the type of a message with a text for a person.
const BasicType = "https://didcomm.org/basicmessage/2.0/message"

// Message is a plain DIDComm message. In one that was opened, every field is a stranger's text.
type Message struct {
	ID          string
	Type        string
	From        string    // a claim; Opened.Sender is what the keys prove
	To          []string  // may be empty
	Thread      string    // thid, or ""
	FromPrior   string    // the JWT of a Rotation, or ""
	Created     time.Time // by the sender's clock; zero if it is missing or unreadable
	Body        []byte    // JSON, or nil
	Attachments []Attachment
}

// plainMessage is a Message in JSON.
type plainMessage struct {
	ID          loose                 `json:"id"`
	MediaType   loose                 `json:"typ"`
	Type        string                `json:"type"`
	From        string                `json:"from,omitzero"`
	To          list[string]          `json:"to,omitempty"`
	Thread      loose                 `json:"thid,omitzero"`
	FromPrior   rotationText          `json:"from_prior,omitzero"`
	Created     moment                `json:"created_time,omitzero"`
	Body        jsontext.Value        `json:"body"`
	Attachments list[plainAttachment] `json:"attachments,omitempty"`
}

type basicBody struct {
	Content *string `json:"content"`
}

// Basic returns a message with a text and a new id. From is "" for an anonymous message.
func Basic(from, to did.ID, text string, now time.Time) Message {
	body, _ := encode(basicBody{&text}) // a string can always be encoded
	return Message{ID: uuid.NewV4().String(), Type: BasicType, From: string(from), To: []string{string(to)}, Created: now, Body: body}
}

// Text returns the text of a basic message, or of any other that has its text in the same place.
func (m Message) Text() (text string, ok bool) {
	body, err := decode[basicBody](m.Body, "the body")
	if err != nil || body.Content == nil {
		return "", false
	}
	return *body.Content, true
}

// Name returns the name that the sender has typed into the form, or "". It is decoded apart from the text, because
// another wallet may put any value there.
func (m Message) Name() string {
	body, _ := decode[struct {
		Name string `json:"name"`
	}](m.Body, "the body")
	return body.Name
}

func (m Message) encode() ([]byte, error) {
	if len(m.Attachments) > maxItems || len(m.To) > maxItems {
		return nil, because(ErrMalformed, "it has more than 1000 attachments or recipients")
	}
	p := plainMessage{
		ID: loose(m.ID), MediaType: "application/didcomm-plain+json", Type: m.Type, From: m.From, To: m.To, Thread: loose(m.Thread),
		FromPrior: rotationText(m.FromPrior), Created: momentOf(m.Created), Body: m.Body,
	}
	if len(p.Body) == 0 {
		p.Body = jsontext.Value("{}")
	}
	for _, a := range m.Attachments {
		p.Attachments = append(p.Attachments, a.plain())
	}
	return encode(p)
}

func parseMessage(text []byte) (Message, error) {
	p, err := decode[plainMessage](text, "the message")
	if err != nil {
		return Message{}, err
	}
	if p.Type == "" {
		return Message{}, because(ErrMalformed, "the message has no type")
	}
	m := Message{
		ID: string(p.ID), Type: p.Type, From: p.From, To: p.To, Thread: string(p.Thread),
		FromPrior: string(p.FromPrior), Created: p.Created.time(), Body: p.Body,
	}
	for _, a := range p.Attachments {
		m.Attachments = append(m.Attachments, a.attachment())
	}
	return m, nil
}
