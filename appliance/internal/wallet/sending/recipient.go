package sending

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/policy"
)

// OneRecipient is the advice for a user who has named several.
const OneRecipient = "a message has one recipient, so run holdmail send once for each"

// UnknownError is the error for a recipient that is neither a DID nor a contact.
type UnknownError struct {
	Name   string
	Advice string // says what to do about it
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("%s is neither a DID nor a contact: %s", displayname.Quote(e.Name), e.Advice)
}

// Recipient returns the contact that a name or a DID stands for. For a DID it may have no name. The error may be an UnknownError.
func (w Writer) Recipient(name string) (contacts.Contact, error) {
	list, err := w.ReadContacts()
	return w.recipientIn(list, err, name)
}

// recipientIn is like Recipient for the results of ReadContacts.
func (w Writer) recipientIn(list contacts.List, err error, name string) (contacts.Contact, error) {
	if contacts.IsDID(name) {
		if err != nil {
			w.Notify.Warn("%v", err)
		}
		id, err := w.ParseDID(name)
		if known, ok := list.Of(id); ok && err == nil && (known.DID == id || id.IsShort()) {
			return known, nil
		}
		return contacts.Contact{DID: id}, err
	}
	known, ok := list.Named(name)
	if err == nil && !ok {
		err = &UnknownError{name, recipientAdvice(name, list)}
	}
	return known, err
}

// RecipientWithPersona is like Recipient, and also accepts NAME@persona and DID@persona. A text that is a name or an
// invitation link as a whole has no persona.
func (w Writer) RecipientWithPersona(typed string) (to contacts.Contact, persona string, err error) {
	list, errList := w.ReadContacts()
	at := strings.LastIndex(typed, "@")
	name, persona := typed[:max(at, 0)], typed[at+1:]
	_, isWholeName := list.Named(typed)
	_, _, notWholeDID := contacts.ParseDID(typed)
	_, isName := list.Named(name)
	isRecipient := isName || contacts.IsDID(name)
	if isWholeName || notWholeDID == nil || !isRecipient {
		to, err = w.recipientIn(list, errList, typed)
		return to, "", err
	}
	if isName && strings.Contains(persona, ".") {
		return to, "", fmt.Errorf("%s looks like an email address, and holdmail sends no email: for a persona with a dot, write DID@persona", displayname.Quote(typed))
	}
	if persona, err = policy.ParsePersona(persona); err != nil {
		return to, "", fmt.Errorf("after the @: %w", err)
	}
	to, err = w.recipientIn(list, errList, name)
	return to, persona, err
}

func recipientAdvice(name string, list contacts.List) string {
	if _, _, err := contacts.ParseDID(name); errors.Is(err, contacts.ErrShortLink) {
		return contacts.ErrShortLink.Error()
	}
	first, _, _ := strings.Cut(name, ",")
	if _, ok := list.Named(first); ok {
		return OneRecipient
	}
	return `"holdmail contact add NAME DID" adds one`
}

// SenderOf returns the recipient of a reply: the contact that has written a letter, or an unnamed one for a stranger. It
// refuses a sender that is not proved, and a contact's former DID, whose key may have been stolen.
func (w Writer) SenderOf(l opening.Message) (contacts.Contact, error) {
	if !l.Proved {
		return contacts.Contact{}, errors.New("the sender is not proved, so somebody else may have written the message")
	}
	book, err := w.ReadBook()
	if err != nil {
		return contacts.Contact{}, err
	}
	if c, ok := book.ByFormer(l.From); ok {
		return c, fmt.Errorf("message %d is from a former DID of %s, so no reply is sent; to write to the present one, run: holdmail send %s%s",
			l.Number, c.Name, terminal.ShellWord(c.Name), fileFlags(w.CorrespondentFlags))
	}
	if c, ok := book.Of(l.From); ok {
		return c, nil
	}
	return contacts.Contact{DID: l.From}, nil
}

// maxThreadBytes is the size limit of a thread's id. A stranger chooses it, and DIDComm asks for at most 32.
const maxThreadBytes = 1024

// BeginReply records that the sender of a letter has written, and returns the thread of the reply, or "".
func (w Writer) BeginReply(l opening.Message, sender contacts.Contact) (thread string) {
	w.noteHeard(sender)
	if w.Anonymous { // the reader could tell from the thread who has answered
		return ""
	}
	thread = cmp.Or(l.Thread, l.ID)
	if len(thread) > maxThreadBytes {
		w.Notify.Warn("the reply names no thread, because the id of that thread has %d bytes, and the limit is %d", len(thread), maxThreadBytes)
		return ""
	}
	return thread
}

// noteHeard records that the recipient of a reply has written, so that addHeader need not search the mail. Errors are
// ignored, because addHeader then falls back to the search.
func (w Writer) noteHeard(to contacts.Contact) {
	file, _ := wallet.IdentityFile(w.Identity) // these three calls have already succeeded for this reply
	mail, _ := w.Inbox()
	book, _ := w.ReadBook()
	if self, err := identity.Open(file); err == nil {
		for _, id := range append(book.FormerOf(to), to.DID) {
			sent.AnnouncementsOf(self.DID(), string(mail)).Heard(id)
		}
	}
}

// checkRoutes returns an error unless the recipient has an endpoint for DIDComm v2.
func checkRoutes(to did.Party) error {
	advice := endpointAdvice(to.ID)
	switch {
	case len(to.Routes) > 0:
		return nil
	case to.HasV1Service:
		return errors.New("this DID has only a DIDComm v1 service, and holdmail sends DIDComm v2: " + advice)
	}
	return errors.New("this DID has no endpoint, so no relay is known for it: " + advice)
}

// endpointAdvice says how the owner of a DID gets an endpoint. A DID that contains its document cannot be changed.
func endpointAdvice(id did.ID) string {
	switch id.Method() {
	case "key", "jwk", "peer":
		return `it cannot be changed, so ask the recipient for a DID that has an endpoint, such as one from "holdmail identity new --relay URL"`
	case "cid":
		return "ask the recipient to publish an endpoint: in Archon's wallet, that is More, DIDComm, Endpoint, Publish"
	case "web":
		return "ask the recipient to add a service of the type DIDCommMessaging to the did.json at their host"
	}
	return "ask the recipient to add a service of the type DIDCommMessaging to the document of the DID"
}
