package wallet

import (
	"fmt"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// MoveAdvice says what to do about the new DID that a contact has announced. It ends with a command, which flags may follow.
func MoveAdvice(c contacts.Contact, next did.ID) string {
	return fmt.Sprintf("A thief of the old key could do so too, so confirm it with %s in another way. To change the contact, run: holdmail contact add --replace %s %s",
		c.Name, terminal.ShellWord(c.Name), terminal.ShellWord(string(next)))
}

// WhileAnnounced returns a Func for the notices that hold until the user has decided on a contact's announcement. cause tells
// several such notices apart.
func (f ContactsFlag) WhileAnnounced(c contacts.Contact, cause string, notify notice.Func) notice.Func {
	file, _ := f.ContactsFile() // the contact is from that file
	return notify.While(cause, func() bool {
		_, isOpen := contacts.Announced(file, c)
		return isOpen
	})
}

// MoveCause returns the notice.Notice.Cause of a contact's announcement.
func MoveCause(c contacts.Contact, next did.ID) string {
	return fmt.Sprint(c.Name, " moves to ", next.Canonical())
}

// RemindOfMove warns if a contact has announced a new address, and the user has not decided on it.
func (f ContactsFlag) RemindOfMove(c contacts.Contact, notify notice.Func) {
	file, err := f.ContactsFile()
	next, ok := contacts.Announced(file, c)
	if err != nil || !ok || c.Name == "" {
		return
	}
	var flags string
	if f.Contacts != "" {
		flags = " --contacts " + terminal.ShellWord(f.Contacts)
	}
	f.WhileAnnounced(c, MoveCause(c, next), notify).Warn("%s has announced a new address, and your contact still has the old one. %s%s", c.Name, MoveAdvice(c, next), flags)
	if c.Private {
		flags += " --private"
	}
	f.WhileAnnounced(c, "", notify).Tell("to keep the old address and end this warning, run: holdmail contact add %s %s%s", terminal.ShellWord(c.Name), terminal.ShellWord(string(c.DID)), flags)
}
