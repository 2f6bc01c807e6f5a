package walletcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// Contacts are the sub-commands of holdmail contact.
type Contacts struct {
	Add    contactAdd    `cmd:"" help:"Save a DID under a name, which \"holdmail send\" and \"holdmail read\" then use."`
	Block  contactBlock  `cmd:"" help:"Drop the new mail of a sender unseen."`
	List   contactList   `cmd:"" help:"Print the names and their DIDs."`
	Remove contactRemove `cmd:"" help:"Remove a contact and its former DIDs, or end a block."`
}

type contactAdd struct {
	Name    string `arg:"" help:"The name, such as ann."`
	DID     string `arg:"" name:"did" help:"The DID or the invitation link that this person has given you, or the number of a message from them."`
	Replace bool   `help:"Change the DID of an existing contact. Earlier messages stay in the conversation."`
	Private bool   `help:"Allow sending to this contact even if the contact's relay is in your own network or on this machine."`
	wallet.MailFlags
	wallet.ContactsFlag
}

// Run saves the contact. It prints nothing to standard output.
func (a contactAdd) Run() error {
	if contacts.IsDID(a.Name) {
		return fmt.Errorf("%s is not a name: the name comes first, as in holdmail contact add NAME DID", displayname.Quote(a.Name))
	}
	id, err := a.address()
	if err != nil {
		return err
	}
	c, err := contacts.New(a.Name, id, a.Private)
	if err != nil {
		return err
	}
	file, err := a.ContactsFile()
	if err != nil {
		return err
	}
	wallet.WarnOfSudo(cmp.Or(a.Contacts, a.Identity))
	before, _ := contacts.ReadBook(file) // Add and Replace report the error.
	save := contacts.Add
	if a.Replace {
		save = contacts.Replace
	}
	if err := save(file, c); err != nil {
		return err
	}
	a.report(before, c)
	return nil
}

// address returns the DID that the argument names: by itself, or as the proved sender of a message.
func (a contactAdd) address() (did.ID, error) {
	number, ok := wallet.ParseNumber(a.DID)
	if !ok {
		return cli.ParseDID(a.DID)
	}
	l, err := wallet.CorrespondentFlags{MailFlags: a.MailFlags, ContactsFlag: a.ContactsFlag, Notify: notice.Print}.ProvedMessage(wallet.Number(number))
	return l.From, err
}

// report says what follows from the change, beyond the contact's new line.
func (a contactAdd) report(before contacts.Book, c contacts.Contact) {
	old, known := before.Named(c.Name)
	if a.Replace && !known {
		cli.Warn("no contact had the name %s, so it is added and none is changed", c.Name)
	}
	if left, ok := before.ByFormer(c.DID); ok {
		cli.Warn("this is a former DID of %s: the messages from it now count as written by %s", left.Name, c.Name)
	}
	if old.Private && !c.Private {
		cli.Warn("%s has lost the mark private: to keep it, add the contact again with --private", c.Name)
	}
	if !known || old.DID.Canonical() == c.DID.Canonical() {
		return
	}
	cli.Tell("%s has the new DID; %s", old.Name, a.waitingFor(old.DID))
	for _, other := range before.List {
		if other.DID.Canonical() == old.DID.Canonical() && other.Name != old.Name {
			cli.Warn("the contact %s still has the former DID", other.Name)
		}
	}
}

// waitingFor says how many messages wait for a former address, and how to stop them. Identities share the contacts, so
// it also looks into the usual outbox if the flags name another.
func (a contactAdd) waitingFor(former did.ID) string {
	var ids, commands []string
	for _, flags := range slices.Compact([]wallet.MailFlags{a.MailFlags, {}}) {
		outbox := sending.NewRetrier(wallet.CorrespondentFlags{MailFlags: flags, Notify: notice.Print})
		found := slices.DeleteFunc(outbox.OpenLettersTo(former), func(id string) bool { return slices.Contains(ids, id) })
		if len(found) > 0 {
			ids = append(ids, found...)
			commands = append(commands, outbox.CancelCommand(found...))
		}
	}
	cancel := strings.Join(commands, "; ")
	switch len(ids) {
	case 0:
		return "no message waits for the former address"
	case 1:
		return "1 message still waits for the former address. To send it to the new one, cancel it and write it again: " + cancel
	}
	return fmt.Sprintf("%d messages still wait for the former address. To send them to the new one, cancel them and write them again: %s", len(ids), cancel)
}

type contactBlock struct {
	Sender string `arg:"" name:"contact-did-or-number" help:"A contact, a DID, or the number of a message from that sender."`
	wallet.MailFlags
	wallet.ContactsFlag
}

// Run saves the block. The mail that is here already stays.
func (b contactBlock) Run() error {
	file, err := b.ContactsFile()
	if err != nil {
		return err
	}
	wallet.WarnOfSudo(cmp.Or(b.Contacts, b.Identity))
	id, err := b.sender()
	if err != nil {
		return err
	}
	list, _ := contacts.Read(file) // Block reports the error
	c, _ := list.Of(id)
	if err := contacts.Block(file, id); err != nil {
		return err
	}
	cli.Tell("new mail from this sender is dropped unseen; to end that, run: holdmail contact remove %s", terminal.ShellWord(cmp.Or(c.Name, string(id))))
	return nil
}

func (b contactBlock) sender() (did.ID, error) {
	if number, ok := wallet.ParseNumber(b.Sender); ok {
		flags := wallet.CorrespondentFlags{MailFlags: b.MailFlags, ContactsFlag: b.ContactsFlag, Notify: notice.Print}
		msg, err := flags.ProvedMessage(wallet.Number(number))
		if errors.Is(err, wallet.ErrNotProved) {
			err = fmt.Errorf("%w; %s", err, wallet.UnprovedJunkAdvice)
		}
		return msg.From, err
	}
	if contacts.IsDID(b.Sender) {
		return cli.ParseDID(b.Sender)
	}
	list, err := b.ReadContacts()
	c, ok := list.Named(b.Sender)
	if err == nil && !ok {
		err = fmt.Errorf("%s is neither a contact, a DID nor a number: \"holdmail contact list\" prints the names", displayname.Quote(b.Sender))
	}
	return c.DID, err
}

type contactList struct{ wallet.ContactsFlag }

// Run prints a line for each contact.
func (l contactList) Run() error {
	wallet.WarnOfSudo(l.Contacts)
	file, err := l.ContactsFile()
	if err != nil {
		return err
	}
	list, err := contacts.Read(file)
	blocked, _ := contacts.ReadBlocked(file) // Read has the same error
	if len(list)+len(blocked) == 0 && err == nil && cli.IsTerminal(os.Stdout) {
		fmt.Fprintln(os.Stderr, `you have no contacts: "holdmail contact add NAME DID" adds one`)
	}
	for _, c := range list {
		if _, err := fmt.Println(c); err != nil {
			return err
		}
	}
	for _, c := range blocked {
		fmt.Println("# blocked:", strings.TrimSpace(displayname.Text(c.Name)+" "+string(c.DID)))
	}
	for _, c := range list {
		l.RemindOfMove(c, notice.Print)
	}
	return err
}

type contactRemove struct {
	Name string `arg:"" help:"Name of the contact, or a blocked DID."`
	wallet.ContactsFlag
}

func (r contactRemove) Run() error {
	file, err := r.ContactsFile()
	if err != nil {
		return err
	}
	wallet.WarnOfSudo(r.Contacts)
	return contacts.Remove(file, r.Name)
}
