package sending

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// announcementText is the body for wallets that ignore from_prior. Its arguments are the new and the old DID.
const announcementText = `I have a new address:
%s

Please confirm that with me in another way, and then save it in place of my old one:
%s`

// Announcement tells contacts that an identity has replaced another.
type Announcement struct {
	Names []string // of the contacts to tell
	All   bool     // chooses the contacts in the mail of the old identity instead
	From  string   // the file of the old identity, or "" for the one that was set aside
	DeliveryFlags
}

// move is a change from an old identity to the present one.
type move struct {
	Announcement
	self   *identity.Identity
	old    wallet.OldIdentity
	asides []wallet.OldIdentity // the replaced identities from which old is chosen, newest first
	book   contacts.Book
}

// Send gives a notice.Sent for each contact once their relay has the letter. It sends nothing if a name is not a contact.
func (a Announcement) Send(ctx context.Context) error {
	m, err := a.open()
	if err != nil {
		return err
	}
	recipients, err := m.recipients(ctx)
	if err != nil {
		return err
	}
	mail, err := a.Inbox()
	if err != nil {
		return err
	}
	told := sent.AnnouncementsOf(m.self.DID(), string(mail))
	header, err := told.Signed(m.old.DID(), func() (string, error) { return m.sign(ctx) })
	if err != nil {
		return cli.Interrupted(ctx, fmt.Errorf("nobody is told, because %s cannot sign the new address: %w", m.old.File, err))
	}
	if crossesTor(m.old.Identity, m.self) {
		m.Notify.Warn("one of the two addresses is an onion and the other is public: these friends will know both, and can prove to others that both are yours")
	}
	m.warnOfOtherMoves(ctx, recipients)
	return m.tellEach(ctx, recipients, told, header)
}

// open opens both identities and the contacts.
func (a Announcement) open() (m move, err error) {
	m.Announcement = a
	file, err := wallet.IdentityFile(a.Identity)
	if err != nil {
		return m, err
	}
	if m.self, err = wallet.OpenAddress(a.Identity, a.Notify); err != nil {
		return m, err
	}
	m.asides = priorsOf(m.self, file)
	if m.old, err = m.chooseOld(file); err != nil {
		return m, err
	}
	m.book, err = a.ReadBook()
	return m, err
}

// priorsOf returns the identities that were set aside from a file and have another DID than self, the latest first.
func priorsOf(self *identity.Identity, file string) []wallet.OldIdentity {
	return slices.DeleteFunc(wallet.AsidesOf(file), func(old wallet.OldIdentity) bool { return isSame(old.DID(), self.DID()) })
}

func (m move) chooseOld(file string) (wallet.OldIdentity, error) {
	switch {
	case m.From != "":
		old, err := wallet.OpenIdentity(m.From, m.Notify)
		if err == nil && isSame(old.DID(), m.self.DID()) {
			err = errors.New("this is the present identity: name the file of the old one")
		}
		if err != nil {
			return wallet.OldIdentity{}, fmt.Errorf("--from: %w", err)
		}
		return wallet.OldIdentity{Identity: old, File: m.From}, nil
	case len(m.asides) == 0:
		return wallet.OldIdentity{}, fmt.Errorf("no identity was set aside from %s: \"holdmail identity new --relay URL --replace\" does that, "+
			"and --from FILE names an old identity that is elsewhere", file)
	case len(m.asides) == 1:
		return m.asides[0], nil
	}
	var choices []string
	for _, old := range m.asides {
		choice := "--from " + terminal.ShellWord(old.File)
		if relays := wallet.RelaysOf(old.Identity); len(relays) > 0 {
			choice += " (at " + cli.HostOf(relays[0]) + ")"
		}
		choices = append(choices, choice)
	}
	return wallet.OldIdentity{}, fmt.Errorf("several identities were set aside, so choose the one that these friends know: %s", strings.Join(choices, " or "))
}

// crossesTor reports whether only one of two identities hides behind an onion address.
func crossesTor(a, b *identity.Identity) bool {
	return wallet.HasOnlyOnion(a) != wallet.HasOnlyOnion(b)
}

// recipients returns the contacts to tell, each DID once.
func (m move) recipients(ctx context.Context) (chosen []contacts.Contact, err error) {
	if m.All {
		return m.knownContacts(ctx)
	}
	for _, name := range m.Names {
		c, ok := m.book.Named(name)
		if !ok {
			return nil, fmt.Errorf("nobody is told, because %s is not a contact: \"holdmail contact list\" prints the names, and one with spaces needs quotes", displayname.Quote(name))
		}
		chosen = withContact(chosen, c)
	}
	return chosen, nil
}

func withContact(list contacts.List, c contacts.Contact) contacts.List {
	if _, ok := list.Of(c.DID); ok {
		return list
	}
	return append(list, c)
}

// knownContacts returns the contacts who appear in the mail of the old identity, and lists the others. All identities
// share the contacts, and the contacts of an unrelated identity must not learn the old or the new DID.
func (m move) knownContacts(ctx context.Context) (chosen []contacts.Contact, err error) {
	if crossesTor(m.old.Identity, m.self) {
		return nil, errors.New("--all is refused, because one of the two addresses is an onion and the other is public: " +
			"each friend who is told will know both, so name those whom you trust with that")
	}
	mail := m.mailOf(m.old)
	known, err := mail.correspondents(ctx, m.book.List)
	if err != nil {
		return nil, err
	}
	var others []string
	for _, c := range m.book.List {
		if known[c.DID] && !isSame(c.DID, m.old.DID()) {
			chosen = withContact(chosen, c)
		} else {
			others = append(others, terminal.ShellWord(c.Name))
		}
	}
	if len(others) > 0 {
		m.Notify.Tell("these contacts do not appear in the mail of %s, and are told only if you name them: %s", m.old.File, strings.Join(others, " "))
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("nobody is told, because no contact appears in the mail of %s", m.old.File)
	}
	return chosen, nil
}

func (m move) mailOf(old wallet.OldIdentity) correspondence {
	return correspondence{owner: old.Identity, book: m.book, folders: old.Folders(m.Mail)}
}

// sign returns a from_prior header signed by the old identity. It needs the network only to resolve an old DID that does
// not embed its keys. It then asks the current relay's node first, because the old relay may be gone.
func (m move) sign(ctx context.Context) (string, error) {
	network := wallet.NetworkOf(m.self, m.Socks).OfOnion(wallet.HasOnlyOnion(m.old.Identity))
	network.Notify = m.Notify
	directory := transport.Directory{Network: network, Gatekeeper: m.Gatekeeper, Own: wallet.RelaysOf(m.self), Private: m.Private}
	prior, err := directory.Party(ctx, m.old.DID())
	directory.Own = wallet.RelaysOf(m.old.Identity)
	if err != nil && m.Gatekeeper == "" && m.old.DID().Method() != "web" && len(directory.Own) > 0 {
		if found, oldErr := directory.Party(ctx, m.old.DID()); oldErr == nil {
			prior, err = found, nil
		}
	}
	if err != nil {
		return "", lookupError(fmt.Errorf("its DID cannot be looked up: %w", err))
	}
	return didcrypt.SignRotation(prior, m.old, m.self.DID(), time.Now())
}

// warnOfOtherMoves warns about recipients who may know the user by a third address, earlier or later than m.old. Their
// wallets would ignore the header, or warn about it.
func (m move) warnOfOtherMoves(ctx context.Context, recipients []contacts.Contact) {
	mail := m.mailOf(m.old)
	for _, c := range recipients {
		for _, folder := range mail.folders {
			header, _ := mail.header(ctx, folder, c) // an error costs only a warning
			earlier, err := didcrypt.ParseRotation(header)
			if i := m.indexOf(earlier.Prior); err == nil && i >= 0 {
				m.Notify.Warn("%s has not written since your last announcement, and may still have the address before it; to sign with that too, run: %s",
					c.Name, m.command(c, m.asides[i]))
			}
		}
	}
	for _, later := range m.asides[:max(0, m.indexOf(m.old.DID()))] {
		writers, _ := m.mailOf(later).writers(ctx, recipients) // an error costs only a warning
		for _, c := range recipients {
			if writers[c.DID] {
				m.Notify.Warn("%s has written to a later address of yours, and may distrust what an earlier one signs; to sign with the later one too, run: %s",
					c.Name, m.command(c, later))
			}
		}
	}
}

func (m move) indexOf(id did.ID) int {
	return slices.IndexFunc(m.asides, func(old wallet.OldIdentity) bool { return isSame(old.DID(), id) })
}

// command returns the command that tells one contact of the move from an old identity.
func (m move) command(c contacts.Contact, from wallet.OldIdentity) string {
	return "holdmail identity announce " + terminal.ShellWord(c.Name) + " --from " + terminal.ShellWord(from.File) + fileFlags(m.CorrespondentFlags)
}

// tellEach sends the letters, and then tries the others in the outbox. A failure for one recipient holds up no other.
// The error is temporary if all failures are.
func (m move) tellEach(ctx context.Context, recipients []contacts.Contact, told sent.Announcements, header string) error {
	p, tell := NewRetrier(m.CorrespondentFlags).withOutage()
	defer tell()
	var failed []string
	var proxyDown error // the last failure to reach a proxy; reported once for all recipients
	mayPass := true
	for _, c := range recipients {
		err := context.Cause(ctx)
		if err == nil {
			err = m.tell(ctx, p, c, told, header)
		}
		if err == nil {
			continue
		}
		if cli.ProxyOutage(err) != nil {
			proxyDown = err
		} else {
			m.Notify.Warn("%s: %v", c.Name, err)
		}
		failed = append(failed, c.Name)
		mayPass = mayPass && cli.IsTemporary(err)
	}
	p.retry(ctx, func(l outbox.Letter) bool {
		_, isRecipient := contacts.List(recipients).Of(l.To)
		return !isRecipient
	})
	if len(failed) == 0 {
		return nil
	}
	err := fmt.Errorf("the new address has not reached %s", strings.Join(failed, ", "))
	if proxyDown != nil {
		err = fmt.Errorf("%w: %v", err, proxyDown)
	}
	if mayPass {
		return cli.Temporary(err)
	}
	return err
}

// tell sends one letter. Later letters to the contact carry the header, even if this one fails.
func (m move) tell(ctx context.Context, p Retrier, c contacts.Contact, told sent.Announcements, header string) error {
	if err := told.Tell(c.DID, header); err != nil {
		return err
	}
	o, err := Writer{LetterFlags{DeliveryFlags: m.DeliveryFlags}}.address(ctx, c)
	if err != nil {
		return err
	}
	o.draft = Draft{Text: fmt.Sprintf(announcementText, m.self.DID(), m.old.DID()), fromPrior: header}
	o.leavesOthers = true
	return o.send(ctx, p)
}

// AnnounceCommand returns the command that tells friends of the identity in a file, with NAME for their names. It returns
// "" if no other identity was set aside. flag is the value for --identity, or "".
func AnnounceCommand(file, flag, socks string) string {
	self, err := identity.Open(file)
	if err != nil {
		return ""
	}
	priors := priorsOf(self, file)
	if len(priors) == 0 {
		return ""
	}
	command := "holdmail identity announce NAME..."
	if len(priors) > 1 {
		command += " --from " + terminal.ShellWord(priors[0].File)
	}
	return command + fileFlags(wallet.CorrespondentFlags{Identity: flag, Socks: socks})
}
