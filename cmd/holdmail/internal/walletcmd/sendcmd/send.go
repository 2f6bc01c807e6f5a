// Package sendcmd has the commands send, reply, identity announce and outbox, and tries the letters that wait in the outbox again.
//
// A letter is a message with its delivery state. A repeat is a send of the same content to the same recipient while the
// outbox still knows the first, unless that was given up or superseded, or either send has --again. docs/dev/wallet.md
// follows a send from its arguments to its exit code, and lists a letter's states. The package fetches no mail.
package sendcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/displayname"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// Send encrypts a message and sends it.
type Send struct {
	To   string  `arg:"" help:"The name of a contact, or the recipient's address (DID)."`
	Text *string `arg:"" optional:"" help:"The text, in quotes. Without it, the text is read from standard input. Put -- before a text that begins with a hyphen."`
	LetterFlags
}

// Help is shown below the summary of the command.
func (Send) Help() string {
	return `For example, once "holdmail contact add" has saved the address of ben:

    holdmail send ben "Lunch at noon?"
    holdmail send ben "Here is the menu" --attach menu.pdf
    holdmail send ben < notes.txt

"sent" means that the recipient's relay has the message, not that the recipient has read it.`
}

// LetterFlags are the flags of send and reply.
type LetterFlags struct {
	Attach    []string `sep:"none" placeholder:"FILE" help:"File to send with the text. Repeat the flag for several."`
	Anonymous bool     `help:"Hide the sender from the recipient. This needs no identity."`
	Again     bool     `help:"Send a new message, even if the same text is in the outbox or has just left it. Do not repeat such a command after exit code 75."`
	NoOutbox  bool     `env:"HOLDMAIL_SEND_NO_OUTBOX" help:"If the message cannot be delivered now, do not keep it in the outbox. This is for scripts that retry by themselves."`
	DeliveryFlags
}

// DeliveryFlags are the flags of all commands that send letters.
type DeliveryFlags struct {
	NoCopy bool           `env:"HOLDMAIL_SEND_NO_COPY" help:"Keep no copy of the message for \"holdmail read NAME\"."`
	Via    string         `placeholder:"URL" help:"Have your own relay, at this URL, pass the message on to the recipient's relay."`
	Retry  config.Seconds `default:"10" placeholder:"SECONDS" help:"How many seconds to keep trying if the recipient's relay is down or busy; the default is ${default}. After that, the message waits in the outbox. A try that is under way may finish."`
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

// Run prints one line once the recipient's relay has the message. It also tries the letters in the outbox again.
func (s Send) Run(ctx context.Context) error {
	to, err := s.recipient()
	if err != nil {
		wallet.WarnOfSudo(s.Identity)
		return err
	}
	s.warnOfText(to)
	return s.write(ctx, to, "")
}

// write reads the text and the files, and sends them in a thread, which may be "".
func (s Send) write(ctx context.Context, to contacts.Contact, thread string) error {
	debug.SetGCPercent(wallet.FrugalGC)
	ctx = cli.ShowTransfers(ctx)
	o, err := s.address(ctx, to)
	if err != nil {
		return err
	}
	typing := time.Now()
	if o.draft, err = readDraft(ctx, s.Text, s.Attach); err != nil {
		return err
	}
	o.draft.thread = thread
	if s.Again {
		o.draft.salt = rand.Text()
	}
	o.Until = o.Until.Add(time.Since(typing)) // the time to write the message does not count
	return o.send(ctx, NewRetrier(s.CorrespondentFlags))
}

// address resolves the recipient, and returns a letter without its draft. It returns an error if the recipient cannot
// receive letters. A temporary lookup failure is not returned, but kept in errLookup, so that the letter can be queued.
func (s Send) address(ctx context.Context, to contacts.Contact) (*outgoing, error) {
	c, err := s.letterSender(ctx, to)
	if err != nil {
		return nil, err
	}
	o := &outgoing{letterSender: c, to: to, noOutbox: s.NoOutbox, noCopy: s.NoCopy}
	if o.book, err = s.ReadBook(); err != nil && len(o.book.List) > 0 { // an unreadable contact list was already reported by Send.recipient
		s.Warnings.Warn("%v", err)
	}
	s.RemindOfMove(to, s.Warnings)
	if left, ok := o.book.ByFormer(to.DID); ok {
		s.Warnings.Warn("the message goes to a former DID of %s, and not to the present one", left.Name)
	}
	start := time.Now()
	o.party, o.errLookup = c.forLookup(ctx, NewRetrier(s.CorrespondentFlags), to.DID).party(to.DID)
	o.lookupTime = time.Since(start)
	if o.errLookup != nil && (ctx.Err() != nil || !cli.IsTemporary(o.errLookup)) {
		return nil, cli.Interrupted(ctx, o.errLookup)
	}
	o.mail, err = s.Inbox()
	return o, err
}

// warnOfLoopback warns if the recipient's DID names a relay on localhost, the sender's first relay has a non-loopback
// address, and --private is not set. The recipient may have meant another machine, in which case the message may have gone
// to the sender's own relay by mistake.
func warnOfLoopback(sender transport.Sender, to did.ID) {
	isHere := func(address string) bool { return cli.IsThisMachine(cli.HostOf(address)) }
	theirs := wallet.EndpointsIn(to)
	if len(theirs) > 0 && isHere(theirs[0]) && !sender.Private && len(sender.Own) > 0 && !isHere(sender.Own[0]) {
		sender.Warnings.Warn("the relay in this DID is %s, so the message has not left this machine: a friend elsewhere must give you another DID", terminal.Line(theirs[0]))
	}
}

// letterSender returns the letterSender with the options that the flags choose.
func (s Send) letterSender(ctx context.Context, to contacts.Contact) (letterSender, error) {
	self, err := s.self()
	if err != nil {
		return letterSender{}, err
	}
	options := outbox.Options{Anonymous: s.Anonymous, Private: s.Private || to.Private, Socks: s.Socks, Gatekeeper: s.Gatekeeper, Proxied: hasHTTPSProxy()}
	if self != nil {
		options.Own = wallet.RelaysOf(self)
		options.OnlyOnion = wallet.HasOnlyOnion(self) && wallet.NetworkOf(self, s.Socks).HidesIP()
	}
	if s.Via != "" {
		via, err := transport.ParseRelay(s.Via)
		if err != nil {
			return letterSender{}, err
		}
		options.Via = via.String()
	}
	c := newLetterSender(ctx, options, self, s.Warnings)
	c.Until = time.Now().Add(time.Duration(s.Retry) * time.Second)
	c.Pause = pause
	return c, nil
}

// self returns the identity of the sender. An anonymous sender may have none.
func (s Send) self() (*identity.Identity, error) {
	if !s.Anonymous {
		return s.openSender()
	}
	self, err := wallet.OpenIdentity(s.Identity)
	if errors.Is(err, fs.ErrNotExist) && s.Identity == "" && s.Via == "" {
		return nil, nil
	}
	return self, err
}

// pause waits before a retry, and prints the reason if standard error is a terminal.
func pause(ctx context.Context, d time.Duration, why error) error {
	if cli.IsTerminal(os.Stderr) {
		show := cli.HideTransfers()
		fmt.Fprintf(os.Stderr, "%s; retrying in %v\n", displayname.Text(why.Error()), d)
		show()
	}
	return transport.Sleep(ctx, d)
}

// maxThreadBytes is the size limit of a thread's id. A stranger chooses it, and DIDComm asks for at most 32.
const maxThreadBytes = 1024

// Reply answers a message.
type Reply struct {
	Number wallet.Number `arg:"" help:"The number that \"holdmail read\" has printed with the message."`
	Text   *string       `arg:"" optional:"" help:"The text, in quotes. Without it, the text is read from standard input. Put -- before a text that begins with a hyphen."`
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
	action := fmt.Sprintf("writes to %s, the sender of message %d", cmp.Or(to.Name, string(to.DID)), r.Number)
	if err := r.GuardNumbers(ctx, action, r.Number); err != nil {
		return err
	}
	r.noteHeard(to)
	thread := r.threadOf(l)
	if r.Anonymous && thread != "" {
		r.Warnings.Warn("the reply names the thread of message %d, from which its reader can tell that it is yours", r.Number)
	}
	s := Send{Text: r.Text, LetterFlags: r.LetterFlags}
	if r.Text != nil && *r.Text != "-" && s.isFile(*r.Text) {
		s.warnOfFile(*r.Text)
	}
	return s.write(ctx, to, thread)
}

// threadOf returns the thread of a reply to l, or "".
func (r Reply) threadOf(l letter.Letter) string {
	thread := cmp.Or(l.Thread, l.ID)
	if len(thread) > maxThreadBytes {
		r.Warnings.Warn("the reply names no thread, because the id of that thread has %d bytes, and the limit is %d", len(thread), maxThreadBytes)
		return ""
	}
	return thread
}

// recipient returns the contact for sender, or an unnamed one for a stranger. It refuses a contact's former DID, whose key
// may have been stolen.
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

// recipient returns the contact that To names. For a DID it may have no name.
func (s Send) recipient() (contacts.Contact, error) {
	list, err := s.ReadContacts()
	if contacts.IsDID(s.To) {
		if err != nil {
			s.Warnings.Warn("%v", err)
		}
		id, err := cli.ParseDID(s.To)
		if known, ok := list.Of(id); ok && err == nil && (known.DID == id || id.IsShort()) {
			return known, nil
		}
		return contacts.Contact{DID: id}, err
	}
	known, ok := list.Named(s.To)
	if err == nil && !ok {
		err = fmt.Errorf("%s is neither a DID nor a contact: %s", displayname.Quote(s.To), s.recipientAdvice(list))
	}
	return known, err
}

// recipientAdvice says what to do about a recipient that is unknown.
func (s Send) recipientAdvice(list contacts.List) string {
	if _, _, err := contacts.ParseDID(s.To); errors.Is(err, contacts.ErrShortLink) {
		return contacts.ErrShortLink.Error()
	}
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
	list, _ := s.ReadContacts() // Send.recipient has reported the error
	whole, isSplit := s.splitName(list)
	other, isContact := list.Named(text)
	switch {
	case s.isFile(text):
		s.warnOfFile(text)
	case isSplit:
		s.Warnings.Warn("%s is taken as the text, and %s as the recipient; to write to %s, put that name in quotes: holdmail send %s",
			displayname.Quote(text), to.Name, whole.Name, terminal.ShellWord(whole.Name))
	case isContact && other.DID.Canonical() != to.DID.Canonical():
		s.Warnings.Warn("%s is a contact, but is taken as the text: %s", displayname.Quote(text), oneRecipient)
	case isWholeDID(text):
		s.Warnings.Warn("%s is a DID, but is taken as the text: %s", displayname.Quote(text), oneRecipient)
	}
}

func (s Send) warnOfFile(text string) {
	s.Warnings.Warn("%s is the name of a file, but is taken as the text; to send the file, write %s", displayname.Quote(text), s.attachAlso(text))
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
