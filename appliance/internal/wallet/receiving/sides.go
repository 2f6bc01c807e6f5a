package receiving

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// Partner is the other side of a conversation.
type Partner struct {
	contacts.Contact          // The name is "" for a DID that is no contact.
	DIDs             []did.ID // The former DIDs come before the present one.
	canonical        []did.ID
}

// PartnerWith returns the person who has or had a DID.
func PartnerWith(book contacts.Book, id did.ID) Partner {
	c, ok := book.Of(id)
	if !ok {
		c, ok = book.ByFormer(id)
	}
	if !ok {
		c = contacts.Contact{DID: id}
	}
	return partnerOf(book, c)
}

func partnerOf(book contacts.Book, c contacts.Contact) Partner {
	p := Partner{Contact: c, DIDs: append(book.FormerOf(c), c.DID)}
	for _, id := range p.DIDs {
		p.canonical = append(p.canonical, id.Canonical())
	}
	return p
}

// Exact returns the partner without the former DIDs that are another contact's by now. A deletion must spare that contact's mail.
func (p Partner) Exact(book contacts.Book) Partner {
	isOthers := func(id did.ID) bool {
		_, isContact := book.Of(id)
		return isContact && !isSame(id, p.DID)
	}
	p.DIDs, p.canonical = slices.DeleteFunc(slices.Clone(p.DIDs), isOthers), slices.DeleteFunc(slices.Clone(p.canonical), isOthers)
	return p
}

// findPartner returns the partner that a name or a DID stands for.
func findPartner(f wallet.CorrespondentFlags, name string) (Partner, error) {
	book, err := f.ReadBook()
	if contacts.IsDID(name) {
		id, err := f.ParseDID(name)
		c, ok := book.Of(id)
		if !ok {
			c.DID = id
		}
		return partnerOf(book, c), err
	}
	c, ok := book.Named(name)
	switch {
	case ok:
		return partnerOf(book, c), nil // The display warns of former DIDs that cannot be read.
	case err != nil && len(book.List) == 0:
		return Partner{}, err
	}
	return Partner{}, fmt.Errorf("%s is neither a contact, a DID nor a number: \"holdmail contact list\" prints the names", displayname.Quote(name))
}

// String names the partner in a sentence.
func (p Partner) String() string { return cmp.Or(p.Name, terminal.Line(string(p.DID))) }

func (p Partner) has(id did.ID) bool { return id != "" && slices.Contains(p.canonical, id.Canonical()) }

// Wrote reports whether a message is proved to be from the partner.
func (p Partner) Wrote(msg opening.Message) bool { return msg.Proved && p.has(msg.From) }

// IsClaimedBy reports whether a message names the partner as its sender, without proof.
func (p Partner) IsClaimedBy(msg opening.Message) bool { return p.has(did.ID(msg.Claimed)) }

// MayBe reports whether an envelope is worth opening, because its header names the partner or no sender.
func (p Partner) MayBe(named did.ID) bool { return named == "" || p.has(named) }

// mayHaveWritten is like MayBe, and reads the header.
func (p Partner) mayHaveWritten(o *opening.Opener, e inbox.Entry) bool {
	named, _ := o.NamedSender(e) // A file that cannot be read gives the same error when it is opened.
	return p.MayBe(named)
}

// earlierParts returns a notice for each identity that was set aside and has a part of the conversation.
func (p Partner) earlierParts(a account, book contacts.Book, name string) (notices []string) {
	word := terminal.ShellWord(name)
	if contacts.IsDID(name) {
		word = terminal.ShellWord(string(p.DID))
	}
	for _, old := range a.oldIdentities() {
		for _, mail := range old.Folders(a.flags.Mail) {
			if old.AgreementKey() == nil || !p.hasPart(old, mail, book) {
				continue
			}
			flags := old.Flags(a.flags.Socks)
			if mail != wallet.MailOf(old.File) {
				flags += flag("mail", mail)
			}
			notices = append(notices, fmt.Sprintf("an old address of yours has an earlier part of this conversation; to see it, run: holdmail read %s --offline%s%s",
				word, flags, flag("contacts", a.flags.Contacts)))
		}
	}
	return notices
}

// hasPart reports whether an old identity has a message to or from the partner in a folder. It uses no network.
func (p Partner) hasPart(old wallet.OldIdentity, mail string, book contacts.Book) bool {
	inbox.Inbox(mail).Prune()
	if copies, _ := sent.In(mail).List(old.DID(), p.DIDs...); len(copies) > 0 {
		return true
	}
	o := wallet.OfflineOpener(old.Identity, inbox.Inbox(mail), book)
	seen, _ := o.Inbox.Seen() // A folder that cannot be read has nothing to show.
	fresh, _ := o.Inbox.NewExcept(nil)
	return slices.ContainsFunc(append(seen, fresh...), func(e inbox.Entry) bool {
		if !p.mayHaveWritten(o, e) {
			return false
		}
		msg := o.Skim(e)
		mayBeUnopened := msg.Error != "" && p.IsClaimedBy(msg)
		return p.Wrote(msg) || mayBeUnopened
	})
}

// openCopy returns the owner's copy. One that does not open has its time, its state and an error.
func openCopy(own sent.Entry, secrets []didcrypt.Secret) opening.Copy {
	c := opening.Copy{Direction: opening.Sent, To: own.To, Entry: own.Name, Letter: own.Letter, Created: own.Written.UTC().Truncate(time.Millisecond), Path: own.Path,
		State: string(own.State), Reason: own.Reason, Remark: remarkOn(own.State)}
	if own.Upload != nil {
		c.Uploaded, c.UploadBytes = own.Upload.Uploaded(), own.Upload.Bytes
	}
	kept, err := own.Open(secrets)
	if err != nil {
		c.Error = err.Error()
	} else {
		c.ID, c.Thread, c.Text, c.Cut = kept.ID, kept.Thread, &kept.Text, kept.Cut
	}
	for _, f := range kept.Files {
		c.Attachments = append(c.Attachments, opening.Attachment{Name: f.Name, MediaType: f.MediaType, Bytes: int64(f.Bytes)})
	}
	return c
}

// remarkOn explains a state. It returns "" for a message that was delivered.
func remarkOn(state sent.State) string {
	switch state {
	case sent.Sent:
		return ""
	case sent.Sending:
		return "not confirmed yet; a command is at work on it"
	case sent.Waiting:
		return "not confirmed yet; the outbox tries it again"
	case sent.Expired:
		return "not confirmed for seven days; it gets one more try"
	case sent.Interrupted:
		return "it may not have arrived; repeat its command to send it"
	case sent.GivenUp, sent.Cancelled:
		return "it may not have arrived"
	case sent.Refused, sent.NotSent:
		return "not delivered"
	}
	return "it has left the outbox, and may not have arrived"
}
