package sendcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/typed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// recipient returns the contact that To names. For a DID it may have no name.
func (s Send) recipient() (contacts.Contact, error) {
	list, err := s.ReadContacts()
	if contacts.IsDID(s.To) {
		if err != nil {
			cli.Warn("%v", err)
		}
		id, err := cli.ParseDID(s.To)
		if known, ok := list.Of(id); ok && err == nil && (known.DID == id || id.IsShort()) {
			return known, nil
		}
		return contacts.Contact{DID: id}, err
	}
	known, ok := list.Named(s.To)
	if err == nil && !ok {
		err = fmt.Errorf("%s is neither a DID nor a contact: %s", typed.Quote(s.To), s.recipientAdvice(list))
	}
	return known, err
}

// recipientAdvice says what to do about a recipient that is unknown.
func (s Send) recipientAdvice(list contacts.List) string {
	if whole, ok := s.splitName(list); ok {
		return "put a name with spaces in quotes, as in holdmail send " + terminal.ShellWord(whole.Name)
	}
	if len(s.Attach) > 0 && s.isFile(s.To) {
		return "to send it as a file, write " + s.attachAlso(s.To)
	}
	first, _, _ := strings.Cut(s.To, ",")
	if _, ok := list.Named(first); ok {
		return oneRecipient
	}
	return `"holdmail contact add NAME DID" adds one`
}

const oneRecipient = "a message has one recipient, so run holdmail send once for each"

// warnOfText warns if the argument that is the text looks as if it was meant as something else.
func (s Send) warnOfText(to contacts.Contact) {
	if s.Text == nil || *s.Text == "-" {
		return
	}
	text := *s.Text
	list, _ := s.ReadContacts() // recipient has reported the error
	whole, isSplit := s.splitName(list)
	other, isContact := list.Named(text)
	switch {
	case s.isFile(text):
		s.warnOfFile(text)
	case isSplit:
		cli.Warn("%s is taken as the text, and %s as the recipient; to write to %s, put that name in quotes: holdmail send %s",
			typed.Quote(text), to.Name, whole.Name, terminal.ShellWord(whole.Name))
	case isContact && other.DID.Canonical() != to.DID.Canonical():
		cli.Warn("%s is a contact, but is taken as the text: %s", typed.Quote(text), oneRecipient)
	case isWholeDID(text):
		cli.Warn("%s is a DID, but is taken as the text: %s", typed.Quote(text), oneRecipient)
	}
}

func (s Send) warnOfFile(text string) {
	cli.Warn("%s is the name of a file, but is taken as the text; to send the file, write %s", typed.Quote(text), s.attachAlso(text))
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

// fileFlags returns the flags with which another command uses the same files, and reveals no more.
func fileFlags(f wallet.CorrespondentFlags) (flags string) {
	for _, flag := range [][2]string{{"identity", f.Identity}, {"mail", f.Mail}, {"contacts", f.Contacts}, {"socks", f.Socks}} {
		if flag[1] != "" {
			flags += " --" + flag[0] + " " + terminal.ShellWord(flag[1])
		}
	}
	return flags
}

// openSender is like wallet.OpenAddress. Its error names --anonymous where that flag would help.
func (s Send) openSender() (*identity.Identity, error) {
	sender, err := wallet.OpenAddress(s.Identity)
	if err == nil {
		return sender, nil
	}
	switch _, cause := wallet.OpenIdentity(s.Identity); {
	case cause == nil, errors.Is(cause, fs.ErrNotExist) && s.Identity == "":
		err = fmt.Errorf("%w; or send with --anonymous, which names no sender", err)
	case errors.Is(cause, fs.ErrNotExist):
		err = fmt.Errorf("%w; or send with --anonymous instead of --identity", err)
	}
	return nil, err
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
