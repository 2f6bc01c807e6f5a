package inboxcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sending"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sent"
)

var errOffline = errors.New("holdmail inbox runs with --offline")

// draft is a message for a contact, or else a reply to a message.
type draft struct {
	Token   string   `json:"token"`
	Contact string   `json:"contact,omitempty"`
	ReplyTo string   `json:"replyTo,omitempty"`
	Text    string   `json:"text"`
	Files   []upload `json:"files"`
}

// upload is a file of a draft.
type upload struct {
	Name    string `json:"name"`
	Content []byte `json:"content"`
}

// outcome is the result of sending.Writer for a draft.
type outcome struct {
	State  sent.State `json:"state"`
	Reason string     `json:"reason"`
}

// send sends each token once. A later call with that token gets the same outcome.
func (s *server) send(d draft) (outcome, error) {
	s.mu.Lock()
	once := s.sends[d.Token]
	if once == nil {
		once = sync.OnceValue(func() outcome { return s.write(d) })
		s.sends[d.Token] = once
	}
	s.mu.Unlock()
	return once(), nil
}

// write makes the first attempt. A failure also becomes a notice, because the owner may have left the draft or closed the tab.
func (s *server) write(d draft) outcome {
	to, state, err := s.submit(d)
	if err == nil {
		return outcome{State: state}
	}
	result := outcome{state, plainCause(err.Error())}
	if state == sent.Waiting {
		cli.Warn("%v", err)
		return result
	}
	what := "your message"
	if to.DID != "" {
		what += " to " + recipientName(to.Name, to.DID)
	}
	cli.Warn("%s was not sent: %v", what, err)
	s.notices.keep(notice{Text: what + " was not sent: " + result.Reason, IsWarning: true, Token: d.Token})
	return result
}

// submit returns the recipient of a draft, if it has one, and the results of Writer.Submit.
func (s *server) submit(d draft) (contacts.Contact, sent.State, error) {
	if s.flags.Offline {
		return contacts.Contact{}, sent.NotSent, errOffline
	}
	to, thread, err := s.recipientOf(d)
	if err != nil {
		return to, sent.NotSent, err
	}
	content := sending.Draft{Text: d.Text, Thread: thread}
	for _, f := range d.Files {
		content.Attach(f.Name, f.Content)
	}
	submission, err := s.writer.Prepare(s.ctx, to, content)
	if err != nil {
		return to, sent.NotSent, err
	}
	state, err := submission.Submit(s.ctx)
	return to, state, err
}

// recipientOf returns the recipient of a draft, and its thread if it is a reply.
func (s *server) recipientOf(d draft) (to contacts.Contact, thread string, err error) {
	if d.ReplyTo == "" {
		to, err = s.writer.Recipient(d.Contact)
		return to, "", err
	}
	to, l, err := s.senderOf(d.ReplyTo)
	if err != nil {
		return to, "", err
	}
	return to, s.writer.BeginReply(l, to), nil
}

// senderOf returns the proved sender of a message, and its letter.
func (s *server) senderOf(id string) (from contacts.Contact, l letter.Letter, err error) {
	_, l, err = s.open(id)
	if err := cmp.Or(err, l.Cause); err != nil {
		return from, l, err
	}
	from, err = s.writer.SenderOf(l)
	return from, l, err
}

// cancellation names a message by its copy. An id of the outbox could by now belong to a later message with the same text.
type cancellation struct {
	ID string `json:"id"`
	To did.ID `json:"to"`
}

// cancel takes a message out of the outbox. A failure also becomes a warning, because the owner may have left the conversation.
func (s *server) cancel(c cancellation) (none, error) {
	err := s.cancelCopy(c)
	s.warnOf(err)
	return none{}, err
}

func (s *server) cancelCopy(c cancellation) error {
	copies, err := s.mailbox.Copies(c.To)
	i := slices.IndexFunc(copies, func(e sent.Entry) bool { return e.Name == c.ID })
	switch {
	case i < 0:
		return cmp.Or(err, errGone)
	case copies[i].State == sent.Cancelled:
		return nil
	case !copies[i].State.IsOpen():
		return fmt.Errorf("it is too late to cancel: your message has already left the outbox (%s)", copies[i].State)
	}
	return sending.NewRetrier(s.flags.CorrespondentFlags).Cancel(s.ctx, []string{copies[i].Letter})
}

// naming is a name for the sender of a message.
type naming struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// name makes a proved stranger a contact. Its error does not advise --replace, which would hand a contact's conversation to
// whoever claims that name.
func (s *server) name(n naming) (none, error) {
	from, _, err := s.senderOf(n.ID)
	if err != nil {
		return none{}, err
	}
	if from.Name != "" {
		return none{}, fmt.Errorf("the sender is already your contact %s", from.Name)
	}
	c, errName := contacts.New(n.Name, from.DID, false)
	file, errFile := s.flags.ContactsFile()
	if err := cmp.Or(errName, errFile); err != nil {
		return none{}, err
	}
	err = contacts.Add(file, c)
	if errors.Is(err, contacts.ErrTaken) {
		err = fmt.Errorf("the name %s is already taken by a contact with a different address: choose another name", c.Name)
	}
	return none{}, err
}
