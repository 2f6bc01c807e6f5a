package inboxcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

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

// senderOf returns the proved sender of a message, and the opened message.
func (s *server) senderOf(id string) (from contacts.Contact, l opening.Message, err error) {
	_, l, err = s.open(id)
	if err := cmp.Or(err, l.Cause); err != nil {
		return from, l, err
	}
	from, err = s.writer.SenderOf(l)
	return from, l, err
}

// cancellation names a message by its copy.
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
