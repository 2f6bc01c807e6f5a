package sendcmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/contacts"
)

// maxThread is the size limit of a thread's id, in bytes. A stranger chooses it, and DIDComm asks for at most 32.
const maxThread = 1024

// Reply answers a message.
type Reply struct {
	Number int     `arg:"" help:"The number that \"holdmail read\" has printed with the message."`
	Text   *string `arg:"" optional:"" help:"The text, in quotes, and after -- if it begins with a hyphen; the default is standard input."`
	LetterFlags
}

// Run is Send.Run for the proved sender of the message, in its thread.
func (r Reply) Run(ctx context.Context) error {
	l, err := r.ProvedLetter(r.Number)
	if err != nil {
		return err
	}
	to, err := r.recipient(l.From)
	if err != nil {
		return err
	}
	thread := cmp.Or(l.Thread, l.ID)
	if len(thread) > maxThread {
		cli.Warn("the reply names no thread, because the id of that thread has %d bytes, and the limit is %d", len(thread), maxThread)
		thread = ""
	}
	if r.Anonymous && thread != "" {
		cli.Warn("the reply names the thread of message %d, from which its reader can tell that it is yours", r.Number)
	}
	s := Send{Text: r.Text, LetterFlags: r.LetterFlags}
	if r.Text != nil && *r.Text != "-" && s.isFile(*r.Text) {
		s.warnOfFile(*r.Text)
	}
	return s.write(ctx, to, thread)
}

// recipient returns the contact with a DID, or one without a name. It refuses a former DID, which a thief may have.
func (r Reply) recipient(sender did.ID) (contacts.Contact, error) {
	book, err := r.ReadBook()
	if err != nil {
		return contacts.Contact{}, err
	}
	if c, ok := book.ByFormer(sender); ok {
		return c, fmt.Errorf("message %d is from a former DID of %s, so no reply is sent; to write to the present one, run: holdmail send %s%s",
			r.Number, c.Name, terminal.ShellWord(c.Name), fileFlags(r.CorrespondentFlags))
	}
	if c, ok := book.Of(sender); ok {
		return c, nil
	}
	return contacts.Contact{DID: sender}, nil
}
