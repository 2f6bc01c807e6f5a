package inboxcmd

import (
	"encoding/base32"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// Limits of a stranger's texts, in characters.
const (
	maxStart    = 200    // of a text in a row
	maxTurn     = 10_000 // of a text in a conversation
	maxName     = 60
	maxFileName = 200
)

// row is a message in the list or in a conversation. All its texts are short and escaped.
type row struct {
	ID      string     `json:"id"`
	Number  int        `json:"number"` // 0 until the message is marked as read
	Unread  bool       `json:"unread"`
	Arrived time.Time  `json:"arrived"`
	Sender  sender     `json:"sender"`
	Name    string     `json:"name"`
	Start   string     `json:"start"`
	IsCut   bool       `json:"isCut"` // the text is longer than Start
	Files   int        `json:"files"`
	State   sent.State `json:"state,omitempty"` // of the owner's message
}

// sender says what is known of the sender of a message, and so what the name of a row is.
type sender string

const (
	contact   sender = "contact"
	earlier   sender = "earlier"   // a contact, before it changed its address
	former    sender = "former"    // a contact's former address, first read after the change
	stranger  sender = "stranger"  // proved; the name is a hash of the DID
	unproved  sender = "unproved"  // the name is from the form, or ""
	unopened  sender = "unopened"  // the message does not open
	lookingUp sender = "lookingUp" // the message waits for the keys of its sender
	self      sender = "self"      // the owner; the name is the recipient's
)

// rowOf returns the part of a row that comes from the envelope.
func rowOf(l opening.Message) row {
	text := textOf(l)
	start := shortened(text, maxStart)
	r := row{Start: opening.ForBrowser(start), IsCut: start != text, Files: len(l.Attachments)}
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
		r.Sender, r.Name = stranger, hashName(l.From)
	}
	return r
}

// hashName returns a short name for a stranger. No part of a DID would do: addresses at one relay begin and end alike, and a
// sender can copy any part from another. The name has 60 bits, so that a second DID with it is costly to find.
func hashName(id did.ID) string { return nameOfDigest(digestOf(id)) }

const hashNameLength = len("xxxx-xxxx-xxxx")

// nameOfDigest is hashName for a result of digestOf.
func nameOfDigest(digest string) string {
	var sum [digestBytes]byte
	decoded, _ := hex.DecodeString(digest) // a damaged letter has no recipient, and so no digest
	copy(sum[:], decoded)
	name := strings.ToLower(base32.StdEncoding.EncodeToString(sum[:]))
	return name[:4] + "-" + name[4:8] + "-" + name[8:12]
}

// at returns the row with the present state of its item.
func (r row) at(it item) row {
	r.ID, r.Number, r.Unread, r.Arrived = it.ID, it.Number, it.unread, it.Arrived
	if it.own != nil {
		r.Sender, r.State = self, it.own.State
	}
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

func messageOf(it item, l opening.Message) message {
	m := message{Row: rowOf(l).at(it), From: l.From, Error: displayname.Line(l.Error), Text: opening.ForBrowser(textOf(l)), Files: []file{}}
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

// textOf returns the text of a message, or else its type and body.
func textOf(l opening.Message) string {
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
	return shortened(strings.Join(strings.Fields(opening.Escaped(shortened(text, limit))), " "), limit)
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
