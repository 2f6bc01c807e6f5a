package inboxcmd

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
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

// block blocks the proved sender of a message.
func (s *server) block(id string) (none, error) {
	_, l, err := s.open(id)
	file, errFile := s.flags.ContactsFile()
	if err := cmp.Or(err, l.Cause, errFile); err != nil {
		return none{}, err
	}
	if !l.Proved {
		return none{}, fmt.Errorf("the sender %w; %s", wallet.ErrNotProved, wallet.UnprovedJunkAdvice)
	}
	return none{}, contacts.Block(file, l.From)
}
