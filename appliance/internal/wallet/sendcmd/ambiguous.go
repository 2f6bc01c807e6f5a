package sendcmd

import (
	"fmt"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// argumentAdvice says what to do about an unknown recipient that looks like a slip in the arguments, or returns "".
func (s Send) argumentAdvice() string {
	list, _ := s.ReadContacts() // Writer.Recipient has read them
	if whole, ok := s.splitName(list); ok {
		return "put a name with spaces in quotes, as in holdmail send " + terminal.ShellWord(whole.Name)
	}
	if len(s.Attach) > 0 && s.isFile(s.To) {
		return "to send it as a file, put the recipient first, or write " + s.attachAlso(s.To)
	}
	return ""
}

// checkForRecipient returns an error if the text may be meant as a recipient, or as the rest of a name.
func (s Send) checkForRecipient(to contacts.Contact) error {
	if s.Text == nil || *s.Text == standardInput {
		return nil
	}
	text := *s.Text
	list, _ := s.ReadContacts() // Send.recipient has reported the error
	if whole, isSplit := s.splitName(list); isSplit && whole.DID.Canonical() != to.DID.Canonical() {
		return fmt.Errorf("nothing was sent, because %s is a contact too: to write to that one, put the name in quotes: holdmail send %s; "+
			"to send the text %s to %s, give it on standard input", whole.Name, terminal.ShellWord(whole.Name), displayname.Quote(text), to.Name)
	}
	other, isContact := list.Named(text)
	isOther := isContact && other.DID.Canonical() != to.DID.Canonical()
	switch {
	case !s.line.hasBareText(), !isOther && !isWholeDID(text):
	case wallet.IsTerminal(os.Stdin), hasUnreadData(os.Stdin) && !isInHook():
		return fmt.Errorf("nothing was sent, because %s is a contact or a DID; %s; %s, and first: %s",
			displayname.Quote(text), asText, sending.OneRecipient, s.line.withoutText().command())
	default: // a script's alarm must go
		cli.Warn("%s is a contact or a DID, but is taken as the text: %s", displayname.Quote(text), sending.OneRecipient)
	}
	return nil
}

// checkForFile returns an error if the text may be meant as a file.
func (s Send) checkForFile() error {
	if !s.line.hasBareText() || !s.isFile(*s.Text) {
		return nil
	}
	return fmt.Errorf("nothing was sent, because %s is the name of a file; %s; to send the file, run: %s",
		displayname.Quote(*s.Text), asText, s.line.withoutText().command("--attach", *s.Text))
}

func isWholeDID(text string) bool {
	_, _, err := contacts.ParseDID(text)
	return err == nil
}

// splitName returns the contact whose name the recipient and the text form together.
func (s Send) splitName(list contacts.List) (contacts.Contact, bool) {
	if s.Text == nil || strings.TrimSpace(*s.Text) == "" {
		return contacts.Contact{}, false
	}
	return list.Named(s.To + " " + *s.Text)
}

// isFile reports whether an argument names a file. A folder counts only beside --attach, where a pattern may have matched it.
func (s Send) isFile(argument string) bool {
	stat, err := os.Stat(argument)
	return err == nil && (!stat.IsDir() || len(s.Attach) > 0 && strings.Trim(argument, "./") != "")
}

// attachAlso returns the flags that attach one more file.
func (s Send) attachAlso(file string) string {
	var flags strings.Builder
	for _, attached := range s.Attach {
		flags.WriteString("--attach " + terminal.ShellWord(attached) + " ")
	}
	return flags.String() + "--attach " + terminal.ShellWord(file)
}
