package inboxcmd

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/displayname"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
)

// Limits of a stranger's texts, in characters.
const (
	maxStart    = 200 // of a text in a row
	maxName     = 60
	maxFileName = 200
)

// maxPictureBytes is the size up to which the page shows a picture that has come in parts.
const maxPictureBytes = 16 << 20

// row is a message in the list or in a conversation. All its texts are short and escaped.
type row struct {
	ID      string    `json:"id"`
	Number  int       `json:"number"` // 0 until the message is marked as read
	Unread  bool      `json:"unread"`
	Arrived time.Time `json:"arrived"`
	Sender  sender    `json:"sender"`
	Name    string    `json:"name"`
	Start   string    `json:"start"`
	IsCut   bool      `json:"isCut"` // the text is longer than Start
	Files   int       `json:"files"`
}

// sender says what is known of the sender of a message, and so what the name of a row is.
type sender string

const (
	contact   sender = "contact"
	earlier   sender = "earlier"   // a contact, before it changed its address
	former    sender = "former"    // a contact's former address, first read after the change
	stranger  sender = "stranger"  // proved; the name is the start of the DID
	unproved  sender = "unproved"  // the name is from the form, or ""
	unopened  sender = "unopened"  // the message does not open
	lookingUp sender = "lookingUp" // the message waits for the keys of its sender
)

// rowOf returns the part of a row that comes from the envelope.
func rowOf(l letter.Letter) row {
	text := textOf(l)
	start := shortened(text, maxStart)
	r := row{Start: letter.Escaped(start), IsCut: start != text, Files: len(l.Attachments)}
	switch {
	case l.Error != "":
		r.Sender = unopened
	case !l.Proved:
		r.Sender, r.Name = unproved, line(l.Name, maxName)
	case l.AfterChange:
		r.Sender, r.Name = former, l.Former
	case l.Former != "":
		r.Sender, r.Name = earlier, l.Former
	case l.Contact != "":
		r.Sender, r.Name = contact, l.Contact
	default:
		r.Sender, r.Name = stranger, line(string(l.From), maxName)
	}
	return r
}

// at returns the row with the present state of its item.
func (r row) at(it item) row {
	r.ID, r.Number, r.Unread, r.Arrived = it.ID, it.Number, it.unread, it.Arrived
	return r
}

// message is an open message.
type message struct {
	Row     row       `json:"row"`
	From    did.ID    `json:"from"`  // "" unless the sender is proved
	Claim   string    `json:"claim"` // describes a sender that is named and not proved
	Written time.Time `json:"written,omitzero"`
	Error   string    `json:"error"`
	Text    string    `json:"text"`
	Files   []file    `json:"files"`
}

// file is an attachment.
type file struct {
	Name    string `json:"name"`
	SaveAs  string `json:"saveAs"`
	Bytes   int64  `json:"bytes"`
	Picture string `json:"picture"` // the media type that its bytes have, if the page may show it
	Problem string `json:"problem"` // why there is no download
}

func messageOf(it item, l letter.Letter) message {
	m := message{Row: rowOf(l).at(it), From: l.From, Error: displayname.Line(l.Error), Text: letter.Escaped(textOf(l)), Files: []file{}}
	if l.Claimed != "" {
		m.Claim = l.Sender()
	}
	if l.HasTwoDates() {
		m.Written = l.Created
	}
	for _, a := range l.Attachments {
		m.Files = append(m.Files, fileOf(a))
	}
	return m
}

func fileOf(a letter.Attachment) file {
	f := file{SaveAs: inbox.HarmlessName(a.Name), Bytes: a.Bytes, Problem: problemOf(a)}
	f.Name = cmp.Or(line(a.Name, maxFileName), f.SaveAs)
	start := a.Content
	if a.Parts != nil {
		if a.Bytes > maxPictureBytes {
			return f
		}
		var err error
		if start, err = a.Parts.Open(0); err != nil {
			f.Problem = displayname.Line(err.Error())
		}
	}
	switch mediaType := http.DetectContentType(start); mediaType {
	case "image/jpeg", "image/png", "image/gif", "image/webp":
		f.Picture = mediaType
	}
	return f
}

// problemOf says why an attachment has no content, or returns "".
func problemOf(a letter.Attachment) string {
	if a.Content == nil && len(a.Links) > 0 {
		return "it is a link, which is not fetched: " + displayname.Line(a.Links[0])
	}
	return a.Error
}

// ownMessage is the owner's copy of a message.
type ownMessage struct {
	Written time.Time `json:"written"`
	State   string    `json:"state"`
	Remark  string    `json:"remark"` // explains each state but "sent"
	Text    string    `json:"text"`
	Notes   []string  `json:"notes"`
}

func ownMessageOf(c letter.Copy) ownMessage {
	m := ownMessage{Written: c.Created, State: c.State, Remark: c.Remark, Notes: []string{}}
	if c.Text != nil {
		m.Text = letter.Escaped(*c.Text)
	}
	if c.Cut {
		m.Notes = append(m.Notes, "The copy has only the beginning of the text.")
	}
	if c.Error != "" {
		m.Notes = append(m.Notes, "The copy does not open: "+displayname.Line(c.Error))
	}
	for _, a := range c.Attachments {
		m.Notes = append(m.Notes, "File: "+line(a.Name, maxFileName))
	}
	if c.Remark != "" && c.Reason != "" {
		m.Notes = append(m.Notes, "Reason: "+displayname.Line(c.Reason))
	}
	return m
}

// textOf returns the text of a letter, or else its type and body.
func textOf(l letter.Letter) string {
	switch {
	case l.Error != "":
		return ""
	case l.Text != nil:
		return *l.Text
	}
	return fmt.Sprintf("Type: %s\n%s", l.Type, l.Body)
}

// line returns a stranger's text as one escaped line, shortened to limit characters.
func line(text string, limit int) string {
	return shortened(strings.Join(strings.Fields(letter.Escaped(shortened(text, limit))), " "), limit)
}

// shortened returns the first limit characters of a text, with an ellipsis if it has more.
func shortened(text string, limit int) string {
	for at := range text {
		if limit == 0 {
			return text[:at] + "…"
		}
		limit--
	}
	return text
}
