package sendcmd

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sent"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// Writer sends texts that were typed into a page. Each call makes a new message, as with --again, and attempts it once.
// The caller must run Retrier.Follow meanwhile. It is safe for concurrent use.
type Writer struct{ flags LetterFlags }

// NewWriter returns a Writer that follows the environment variables of send.
func NewWriter(f wallet.CorrespondentFlags) (w Writer, err error) {
	err = cli.Parse(&w.flags, "--retry=0")
	w.flags.CorrespondentFlags = f
	return w, err
}

// AttachCommand returns the command that sends a file from the same identity.
func (w Writer) AttachCommand() string {
	return "holdmail send --attach FILE NAME" + fileFlags(w.flags.CorrespondentFlags)
}

// Send writes to a contact. The state is sent.Sent, or else sent.Waiting or sent.NotSent with the reason as the error.
func (w Writer) Send(ctx context.Context, name, text string) (sent.State, error) {
	to, err := Send{To: name, LetterFlags: w.flags}.recipient()
	if err != nil {
		return sent.NotSent, err
	}
	return w.write(ctx, to, draft{text: text})
}

// Reply is like Send for the proved sender of a letter, in its thread.
func (w Writer) Reply(ctx context.Context, l letter.Letter, text string) (sent.State, error) {
	if !l.Proved {
		return sent.NotSent, errors.New("the sender is not proved, so somebody else may have written the message")
	}
	r := Reply{Number: wallet.Number(l.Number), LetterFlags: w.flags}
	to, err := r.recipient(l.From)
	if err != nil {
		return sent.NotSent, err
	}
	r.noteHeard(to)
	return w.write(ctx, to, draft{text: text, thread: r.threadOf(l)})
}

func (w Writer) write(ctx context.Context, to contacts.Contact, d draft) (sent.State, error) {
	switch {
	case strings.TrimSpace(d.text) == "":
		return sent.NotSent, errors.New("the message is empty")
	case len(d.text) > maxDraftBytes:
		return sent.NotSent, errDraftSize
	}
	o, err := Send{LetterFlags: w.flags}.address(ctx, to)
	if err != nil {
		return sent.NotSent, err
	}
	d.salt = rand.Text()
	o.draft, o.leavesOthers = d, true
	err = o.send(ctx, NewRetrier(w.flags.CorrespondentFlags))
	saved, _ := o.at.box.Letter(o.at.ID) // a temporary error alone does not prove that the letter waits
	switch {
	case o.letter.State == outbox.Sent || saved.State == outbox.Sent:
		return sent.Sent, nil
	case saved.IsOpen():
		return sent.Waiting, err
	}
	return sent.NotSent, err
}
