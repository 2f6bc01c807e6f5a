// Package sendcmd has the commands send, reply and outbox.
//
// It reads their arguments and standard input, and leaves the rules to package sending.
package sendcmd

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// Send encrypts a message and sends it.
type Send struct {
	To   string  `arg:"" help:"The name of a contact, or the recipient's address (DID). Add @ and a name, as in ben@work, to write to that persona. The persona is not encrypted, and relays other than holdmail may ignore or refuse it."`
	Text *string `arg:"" optional:"" help:"The text, in quotes. With -, or with neither a text nor --attach, it is read from standard input. Put -- before a text that begins with a hyphen, or may name a file or a contact."`
	MessageFlags
}

// Help is shown below the summary of the command.
func (Send) Help() string {
	return `For example, once "holdmail contact add" has saved the address of ben:

    holdmail send ben "Lunch at noon?"
    holdmail send ben "Here is the menu" --attach menu.pdf
    holdmail send ben "The photos" --attach *.jpg
    holdmail send ben --attach Documents
    tar c Documents | holdmail send ben --attach - --name backup.tar
    holdmail send ben < notes.txt

"sent" means that the recipient's relay has the message, not that the recipient has read it.`
}

// MessageFlags are the flags of send and reply.
type MessageFlags struct {
	Attach []string `sep:"none" placeholder:"FILE" help:"File or folder to send with the text, or - for standard input. Further files of the same folder may follow, as with *.jpg. Repeat the flag for others."`
	Name   *string  `placeholder:"FILENAME" help:"Name of the file that \"--attach -\" sends; the default is stdin."`
	sending.LetterFlags

	line Line
}

// attachesInput reports whether standard input is one of the files.
func (f MessageFlags) attachesInput() bool { return slices.Contains(f.Attach, standardInput) }

// validate returns an error for a flag with a wrong value, and if standard input is needed twice.
func (f MessageFlags) validate(text *string) error {
	const maxNameBytes = 255
	first := slices.Index(f.Attach, standardInput)
	switch {
	case slices.Contains(f.Attach[first+1:], standardInput):
		return errors.New("--attach: standard input can be attached only once")
	case f.attachesInput() && text != nil && *text == standardInput:
		return errors.New("standard input cannot be both the text and a file: give the text as an argument")
	case f.Name == nil:
	case !f.attachesInput():
		return errors.New(`--name needs "--attach -", because it names the file from standard input`)
	case folder.CheckName(*f.Name) != nil || folder.UnpackedName(*f.Name) != *f.Name || strings.ContainsAny(*f.Name, `/\`) || len(*f.Name) > maxNameBytes:
		return errors.New("--name: want the name of a file without its folder, such as backup.tar, of at most 255 bytes")
	}
	return f.LetterFlags.Validate()
}

// Validate returns an error for a wrong flag.
func (s Send) Validate() error { return s.validate(s.Text) }

func (f MessageFlags) writer() sending.Writer { return sending.Writer{LetterFlags: f.LetterFlags} }

// Run prints one line once the recipient's relay has the message. It also tries the letters in the outbox again.
func (s Send) Run(ctx context.Context) error {
	s.Notify = notice.Print
	to, persona, err := s.recipient()
	if err != nil {
		wallet.WarnOfSudo(s.Identity)
		return err
	}
	s.Persona = persona
	if err := s.checkForRecipient(to); err != nil {
		return err
	}
	return s.write(ctx, to, "")
}

// write reads the text and the files, and sends them in a thread, which may be "".
func (s Send) write(ctx context.Context, to contacts.Contact, thread string) error {
	if err := cmp.Or(s.checkForFile(), s.checkUnusedInput(os.Stdin)); err != nil {
		return err
	}
	wallet.CollectFrugally(ctx)
	ctx = cli.ShowTransfers(ctx)
	defer s.warnOfUnreadInput(os.Stdin) // a program that writes to the pipe has time to start meanwhile
	var kept spool
	defer kept.close()
	return s.writer().Send(ctx, to, func() (sending.Draft, error) {
		mail, err := s.Inbox()
		if err != nil {
			return sending.Draft{}, err
		}
		kept.folder = string(mail)
		d, err := s.readDraft(ctx, s.Text, &kept)
		d.Thread = thread
		if err == nil && s.Anonymous {
			err = d.RemovePositions(s.Notify)
		}
		return d, err
	})
}

// Reply answers a message.
type Reply struct {
	Number wallet.Number `arg:"" help:"The number that \"holdmail read\" has printed with the message."`
	Text   *string       `arg:"" optional:"" help:"The text, in quotes. With -, or with neither a text nor --attach, it is read from standard input. Put -- before a text that begins with a hyphen, or may name a file or a contact."`
	MessageFlags
}

// Validate returns an error for a wrong flag.
func (r Reply) Validate() error { return r.validate(r.Text) }

// Run is Send.Run for the proved sender of the message, in its thread.
func (r Reply) Run(ctx context.Context) error {
	r.Notify = notice.Print
	l, err := r.ProvedMessage(r.Number)
	if err != nil {
		return err
	}
	to, err := r.writer().SenderOf(l)
	if err != nil {
		return err
	}
	return Send{Text: r.Text, MessageFlags: r.MessageFlags}.write(ctx, to, r.writer().BeginReply(l, to))
}

// recipient returns the contact and any persona that To names. For a DID the contact may have no name.
func (s Send) recipient() (contacts.Contact, string, error) {
	to, persona, err := s.writer().RecipientWithPersona(s.To)
	if unknown, ok := errors.AsType[*sending.UnknownError](err); ok {
		unknown.Advice = cmp.Or(s.argumentAdvice(), unknown.Advice)
	}
	return to, persona, err
}
