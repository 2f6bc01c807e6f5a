// Package sending encrypts and delivers the letters of an identity, announces its new address, and tries the letters that
// wait in the outbox again.
//
// A letter is a message with its delivery state. A repeat is a send, without --again, of the same content and labels as
// the newest message to that recipient while no relay has confirmed it. docs/dev/wallet.md
// follows a send from its arguments to its exit code, and lists a letter's states. The package fetches no mail, and reads
// neither arguments nor standard input. It prints nothing: the front gets each warning through the Notify of its flags.
package sending

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/policy"
)

// LetterFlags are the flags of send and reply that choose how a letter goes.
type LetterFlags struct {
	Anonymous bool   `help:"Hide the sender from the recipient. This needs no identity, and removes the GPS position and other metadata from photos and videos. A photo or video that cannot be cleaned is refused."`
	Again     bool   `help:"Send a new message, even if the newest message to this recipient is the same, and still waits. Do not repeat such a command after exit code 75."`
	NoOutbox  bool   `env:"HOLDMAIL_SEND_NO_OUTBOX" help:"If the message cannot be delivered now, do not keep it in the outbox. This is for scripts that retry by themselves."`
	Tag       string `placeholder:"TAG" help:"A label, such as Legal, that the recipient's delivery policy can act on. It is not encrypted, and relays other than holdmail may ignore it."`
	Persona   string `kong:"-"` // from RecipientWithPersona
	DeliveryFlags
}

// Validate returns an error for a flag with a wrong value.
func (f LetterFlags) Validate() error {
	if f.Tag == "" {
		return f.DeliveryFlags.Validate()
	}
	if err := policy.CheckTag(f.Tag); err != nil {
		return fmt.Errorf("--tag: %w", err)
	}
	if f.Via != "" {
		return errors.New("--tag cannot be combined with --via, because your relay passes on no tag")
	}
	return f.DeliveryFlags.Validate()
}

// DeliveryFlags are the flags of all commands that send letters.
type DeliveryFlags struct {
	NoCopy bool             `env:"HOLDMAIL_SEND_NO_COPY" help:"Keep no copy of the message for \"holdmail read NAME\"."`
	Via    string           `placeholder:"URL" help:"Have your own relay, at this URL, pass the message on to the recipient's relay."`
	Retry  flagtype.Seconds `default:"10" placeholder:"SECONDS" help:"How many seconds to keep trying if the recipient's relay is down or busy; the default is ${default}. After that, the message waits in the outbox. A try that is under way may finish."`
	wallet.CorrespondentFlags
}

const maxRetrySeconds = 24 * 60 * 60

// Validate returns an error for a flag with a wrong value.
func (f DeliveryFlags) Validate() error {
	if f.Retry < 0 || f.Retry > maxRetrySeconds {
		return errors.New("--retry: want a time from 0 to 24h")
	}
	if f.Via != "" {
		if _, err := transport.ParseRelay(f.Via); err != nil {
			return fmt.Errorf("--via: %w", err)
		}
	}
	return f.CorrespondentFlags.Validate()
}

// Writer sends drafts as its flags say. It is safe for concurrent use.
type Writer struct{ LetterFlags }

// Send sends the draft that compose returns, and gives a notice.Sent once the recipient's relay has it. It also tries the
// letters in the outbox again. It looks the recipient up first, so that nobody writes a message that cannot be sent.
func (w Writer) Send(ctx context.Context, to contacts.Contact, compose func() (Draft, error)) error {
	o, err := w.address(ctx, to)
	if err != nil {
		return err
	}
	err = o.untimed(func() error {
		d, err := compose()
		if err != nil {
			return err
		}
		return o.take(d)
	})
	if err != nil {
		return err
	}
	return o.send(ctx, NewRetrier(w.CorrespondentFlags))
}

// take makes d the draft of the letter, or returns an error if it has too many files.
func (o *outgoing) take(d Draft) error {
	if o.options.Anonymous {
		d.removeTimes()
	}
	o.draft = d
	return CheckCount(len(d.files))
}

// ErrStopped is a cause with which a caller may end the context of Submit. The letter then leaves the outbox, unless it is
// sent or already left to Retrier.Follow.
var ErrStopped = errors.New("it was stopped")

// Submission is a new message, as with --again, before its files are read. The caller may simply drop it.
type Submission struct{ o *outgoing }

// Prepare looks the recipient up, and returns an error if the draft cannot be sent. For large files it asks the recipient's
// relay. ctx must also last for Submit. id is a new UUID for the message, its letter and its copy, or "" for any.
func (w Writer) Prepare(ctx context.Context, id string, to contacts.Contact, d Draft) (Submission, error) {
	switch {
	case d.IsEmpty():
		return Submission{}, errors.New("the message is empty")
	case len(d.Text) > MaxWholeBytes:
		return Submission{}, ErrDraftSize
	}
	w.Again, d.id = true, id
	o, err := w.address(ctx, to)
	if err != nil {
		return Submission{}, err
	}
	defer o.hangUp()
	if err := o.take(d); err != nil {
		return Submission{}, err
	}
	o.leavesOthers, o.leavesUpload, o.retrier = true, !w.NoOutbox, NewRetrier(w.CorrespondentFlags)
	o.retrier.besideFollow = true
	if c := o.chooseOnce(ctx); c.shape == unfitting {
		return Submission{}, c.held.err
	}
	return Submission{o}, nil
}

// Submit reads the files, and sends the message. Call it at most once. The state is sent.Sent, sent.Waiting if the outbox
// shows the message, sent.NotSent, or sent.Unknown if it may have arrived. A long upload is only saved, and waits without an
// error, unless the Writer has NoOutbox. The caller must run Retrier.Follow meanwhile.
func (s Submission) Submit(ctx context.Context) (sent.State, error) {
	o := s.o
	err := o.send(ctx, o.retrier)
	saved, _ := o.box.Letter(o.letter.ID) // a temporary error alone does not prove that the letter waits
	switch {
	case o.letter.State == outbox.Sent || saved.State == outbox.Sent:
		return sent.Sent, nil
	case saved.IsOpen() || saved.IsRevivable() || err == nil:
		return sent.Waiting, err
	case o.letter.MayHaveArrived():
		return sent.Unknown, err
	}
	return sent.NotSent, err
}

// address resolves the recipient, and returns a letter without its draft. It returns an error if the recipient cannot
// receive letters. A temporary lookup failure is not returned, but counts as the first attempt, so that the letter can be queued.
func (w Writer) address(ctx context.Context, to contacts.Contact) (*outgoing, error) {
	c, err := w.letterSender(ctx, to)
	if err != nil {
		return nil, err
	}
	o := &outgoing{letterSender: c, isThereToSend: true, retry: time.Duration(w.Retry) * time.Second, to: to, flags: w.LetterFlags}
	if o.book, err = w.ReadBook(); err != nil && len(o.book.List) > 0 { // an unreadable contact list was already reported by Writer.Recipient
		w.Notify.Warn("%v", err)
	}
	w.RemindOfMove(to, w.Notify)
	if left, ok := o.book.ByFormer(to.DID); ok {
		w.Notify.Warn("the message goes to a former DID of %s, and not to the present one", left.Name)
	}
	lookup := timed(func() (err error) {
		o.party, err = c.forLookup(ctx, NewRetrier(w.CorrespondentFlags), to.DID).partyOf(to.DID)
		return err
	})
	if o.lookupTime = lookup.delay; lookup.err != nil {
		if ctx.Err() != nil || !cli.IsTemporary(lookup.err) {
			return nil, cli.Interrupted(ctx, lookup.err)
		}
		o.known = &lookup
	}
	mail, err := w.Inbox()
	o.box = outbox.In(string(mail))
	return o, err
}

// warnOfLoopback warns if the recipient's DID names a relay on localhost, the sender's first relay has a non-loopback
// address, and --private is not set. The recipient may have meant another machine, in which case the message may have gone
// to the sender's own relay by mistake.
func warnOfLoopback(sender transport.Sender, to did.ID) {
	isHere := func(address string) bool { return cli.IsThisMachine(cli.HostOf(address)) }
	theirs := wallet.EndpointsIn(to)
	if len(theirs) > 0 && isHere(theirs[0]) && !sender.Private && len(sender.Own) > 0 && !isHere(sender.Own[0]) {
		sender.Notify.Warn("the relay in this DID is %s, so the message has not left this machine: a friend elsewhere must give you another DID", terminal.Line(theirs[0]))
	}
}

// letterSender returns the letterSender with the options that the flags choose.
func (w Writer) letterSender(ctx context.Context, to contacts.Contact) (letterSender, error) {
	self, err := w.self()
	if err != nil {
		return letterSender{}, err
	}
	options := outbox.Options{Anonymous: w.Anonymous, Private: w.Private || to.Private, Socks: w.Socks, Gatekeeper: w.Gatekeeper, Proxied: hasHTTPSProxy(),
		Tag: w.Tag, Persona: w.Persona}
	if self != nil {
		options.Own = wallet.RelaysOf(self)
		network := wallet.NetworkOf(self, w.Socks)
		network.Notify = w.Notify
		options.OnlyOnion = wallet.HasOnlyOnion(self) && network.HidesIP()
	}
	if w.Via != "" {
		via, err := transport.ParseRelay(w.Via)
		if err != nil {
			return letterSender{}, err
		}
		options.Via = via.String()
	}
	c := newLetterSender(ctx, options, self, w.Notify)
	c.Until = time.Now().Add(time.Duration(w.Retry) * time.Second)
	c.Pause = w.pause
	return c, nil
}

// self returns the identity of the sender. An anonymous sender may have none.
func (w Writer) self() (*identity.Identity, error) {
	if !w.Anonymous {
		return w.openSender()
	}
	self, err := wallet.OpenIdentity(w.Identity, w.Notify)
	if errors.Is(err, fs.ErrNotExist) && w.Identity == "" && w.Via == "" {
		return nil, nil
	}
	return self, err
}

// openSender is like wallet.OpenAddress. Its error names --anonymous where that flag would help.
func (w Writer) openSender() (*identity.Identity, error) {
	sender, err := wallet.OpenAddress(w.Identity, w.Notify)
	if err == nil {
		return sender, nil
	}
	switch _, cause := wallet.OpenIdentity(w.Identity, w.Notify); {
	case cause == nil, errors.Is(cause, fs.ErrNotExist) && w.Identity == "":
		err = fmt.Errorf("%w; or send with --anonymous, which names no sender", err)
	case errors.Is(cause, fs.ErrNotExist):
		err = fmt.Errorf("%w; or send with --anonymous instead of --identity", err)
	}
	return nil, err
}

// pause tells the front the reason for a retry, and waits before it.
func (w Writer) pause(ctx context.Context, d time.Duration, why error) error {
	w.Notify.Give(notice.Pause, "%v; retrying in %v", why, d)
	return times.Sleep(ctx, d)
}

// fileFlags returns the flags that make a suggested command use the same files and proxy as this one, so that it reveals
// no more about the user.
func fileFlags(f wallet.CorrespondentFlags) (flags string) {
	for _, flag := range [][2]string{{"identity", f.Identity}, {"mail", f.Mail}, {"contacts", f.Contacts}, {"socks", f.Socks}} {
		if flag[1] != "" {
			flags += " --" + flag[0] + " " + terminal.ShellWord(flag[1])
		}
	}
	return flags
}
