package opening

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/storage/durable"
)

// maxParties is how many senders an Opener keeps in memory.
const maxParties = 32

// ErrNotLookedUp is what Opener.Lookup returns for a sender that it may not look up.
var ErrNotLookedUp = errors.New("the sender was not looked up")

// Opener opens the entries of one inbox.
type Opener struct {
	Inbox    inbox.Inbox
	Secrets  []didcrypt.Secret
	Contacts contacts.Book
	// Lookup returns the keys of a sender whose DID does not contain them.
	Lookup   didcrypt.Lookup
	Folder   string // for attachments; "" gives each message one in the inbox
	AllFiles bool   // lifts maxFiles and maxOfStrangers, and unpacks a folder whose ZIP is saved
	MaxBytes int64  // of an envelope
	// OnlyFirst saves attachments only when their message is first opened, so that those which were removed stay gone.
	OnlyFirst bool
	// InMemory saves no attachments, and returns all of them with their content. It still saves the keys of senders.
	InMemory bool
	// OfArchive means that the mail is fetched from an archive, which may lack parts that the mailbox has.
	OfArchive bool
	// Lacks is like inbox.Claims.Lacks.
	Lacks func(message inbox.Entry, isOfContact bool, part string)

	ofStrangers int // files in the hour from countedFrom
	countedFrom time.Time
	parties     map[did.ID]did.Party // of the last senders
}

// Open returns the message in an entry, claims its parts, and saves its attachments. An envelope that does not open is a message with Error.
// The message is valid with an error too, which says that something could not be saved.
func (o *Opener) Open(e inbox.Entry) (Message, error) { return o.save(e, o.read(e)) }

// Peek is like Open, but saves nothing, and lists no attachments.
func (o *Opener) Peek(e inbox.Entry) Message { return o.read(e).Message }

// reading is a message without its attachments, and what it was made from. With an Error, it has only the message.
type reading struct {
	Message
	opened    didcrypt.Opened
	lookedUp  []did.Party // the senders for which it has needed Lookup
	isSummary bool        // the attachments of opened lack their contents
}

// read opens the envelope of an entry.
func (o *Opener) read(e inbox.Entry) reading {
	envelope, err := readFile(e.Path, o.MaxBytes)
	if err != nil {
		return reading{Message: unopened(e, err)}
	}
	opened, lookedUp, err := o.decrypt(e, envelope)
	if err != nil {
		return reading{Message: unopened(e, err)}
	}
	return reading{Message: o.messageOf(e, opened), opened: opened, lookedUp: lookedUp}
}

// save saves the attachments of a message and the keys of its senders, and returns the message with its attachments.
func (o *Opener) save(e inbox.Entry, r reading) (Message, error) {
	if r.Error != "" {
		return r.Message, nil
	}
	if o.InMemory && !r.Proved {
		r.Name = r.opened.Message.Name()
	}
	parts, errParts := o.claim(e, r)
	// The keys of a sender are looked up only until the message has opened.
	saves := !o.OnlyFirst || e.IsNew() || len(r.lookedUp) > 0 || o.Inbox.Marks().Has(e, inbox.Retry)
	errKeys := o.keepSenders(e, r.lookedUp)
	errFiles := o.attach(&r.Message, e, r.opened.Message.Attachments, parts, saves)
	return r.Message, cmp.Or(errFiles, errParts, errKeys)
}

// outside returns what is known of an entry without opening it.
func outside(e inbox.Entry) Message {
	return Message{Number: e.Number, New: e.IsNew(), Arrived: e.Arrived.UTC().Truncate(time.Millisecond), Envelope: e.SeenAt}
}

// unopened returns the message of an entry that does not open.
func unopened(e inbox.Entry, err error) Message {
	msg := outside(e)
	msg.Error, msg.Cause = err.Error(), err
	if unknown, ok := errors.AsType[*didcrypt.SenderError](err); ok {
		msg.Claimed = string(unknown.Sender)
		msg.Error = "it needs the key of its sender: " + WhyUnopened(e.Number, unknown.Sender, unknown.Err)
	}
	return msg
}

func (o *Opener) messageOf(e inbox.Entry, opened didcrypt.Opened) Message {
	msg := outside(e)
	o.setSender(&msg, opened)
	msg.setContent(opened.Message)
	return msg
}

// IsBasic reports whether the envelope of an entry has a basic message. The error says why it does not open. IsBasic saves
// the keys that it has looked up, so that Open needs no second lookup.
func (o *Opener) IsBasic(e inbox.Entry, envelope []byte) (bool, error) {
	opened, lookedUp, err := o.decrypt(e, envelope)
	if err != nil {
		return false, err
	}
	o.keepSenders(e, lookedUp) // after a failure, Open tries again and reports it
	return opened.Message.Type == didcrypt.BasicType, nil
}

// SenderOf returns a message with only the sender of an envelope that is not saved, or with the reason why it does not open.
func (o *Opener) SenderOf(e inbox.Entry, envelope []byte) (msg Message) {
	opened, _, err := o.decrypt(e, envelope)
	if err != nil {
		return unopened(e, err)
	}
	o.setSender(&msg, opened)
	return msg
}

// decrypt opens the envelope of an entry. It also returns the senders for which it has needed Lookup.
func (o *Opener) decrypt(e inbox.Entry, envelope []byte) (opened didcrypt.Opened, lookedUp []did.Party, err error) {
	opened, err = didcrypt.Open(envelope, o.Secrets, func(id did.ID) (did.Party, error) {
		if kept, ok := o.Inbox.Sender(e, id); ok {
			return kept, nil
		}
		party, err := o.partyIn(o.Contacts.Long(id))
		if errors.Is(err, did.ErrElsewhere) {
			party, err = o.Lookup(id)
			lookedUp = append(lookedUp, party)
		}
		return party, err
	})
	return opened, lookedUp, err
}

// partyIn is like id.Party, and remembers the result: checking the keys of a DID takes a third of the time of a message.
func (o *Opener) partyIn(id did.ID) (did.Party, error) {
	if party, ok := o.parties[id]; ok {
		return party, nil
	}
	party, err := id.Party()
	if err != nil {
		return party, err
	}
	if o.parties == nil || len(o.parties) == maxParties {
		o.parties = map[did.ID]did.Party{}
	}
	o.parties[id] = party
	return party, nil
}

func (o *Opener) keepSenders(e inbox.Entry, senders []did.Party) error {
	for _, sender := range senders {
		if err := o.Inbox.KeepSender(e, sender); err != nil {
			return err
		}
	}
	return nil
}

// NamedSender returns the sender that the header of an entry claims, or "". It costs much less than Peek.
func (o *Opener) NamedSender(e inbox.Entry) (did.ID, error) {
	f, err := openFile(e.Path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return didcrypt.NamedSender(bufio.NewReader(io.LimitReader(f, o.MaxBytes))), nil
}

func openFile(path string) (*os.File, error) {
	return durable.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // the flag saves package os four system calls
}

func readFile(path string, maxBytes int64) ([]byte, error) { return readFileInto(nil, path, maxBytes) }

// readFileInto is like readFile, and overwrites buffer if the file fits into it.
func readFileInto(buffer []byte, path string, maxBytes int64) ([]byte, error) {
	f, err := openFile(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	stat, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if stat.Size() > maxBytes {
		return nil, fmt.Errorf("it has %d bytes: raise --max-answer", stat.Size())
	}
	if int64(cap(buffer)) < stat.Size() {
		buffer = make([]byte, stat.Size())
	}
	content := buffer[:stat.Size()]
	_, err = io.ReadFull(f, content)
	return content, err
}

// setSender gives a name only to a sender that is proved.
func (o *Opener) setSender(msg *Message, opened didcrypt.Opened) {
	switch opened.Proof {
	case didcrypt.Proved:
		c, _ := o.Contacts.Of(opened.Sender)
		msg.Proved, msg.From, msg.Contact = true, opened.Sender, c.Name
	case didcrypt.Weak:
		msg.Weak, msg.Claimed = true, string(opened.Sender)
	default:
		msg.Claimed = opened.Message.From
	}
}

func (msg *Message) setContent(m didcrypt.Message) {
	msg.ID, msg.Type, msg.Thread, msg.FromPrior = m.ID, m.Type, m.Thread, m.FromPrior
	created := m.Created.UTC()
	if created.Year() >= 1970 && created.Year() < 9999 { // JSON has no form for others
		msg.Created = created
	}
	if text, ok := m.Text(); ok {
		msg.Text = &text
	} else if json.Valid(m.Body) {
		msg.Body = m.Body
	}
}
