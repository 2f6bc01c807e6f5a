package walletcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// Delete removes messages from the mail folder of an identity.
type Delete struct {
	Which     []string `arg:"" optional:"" name:"name-or-number" help:"The numbers that \"holdmail read\" has printed with the messages. Or one contact or DID, for the whole conversation with your own messages; at a terminal, this asks first."`
	OlderThan cli.Age  `placeholder:"AGE" help:"Delete the messages that arrived longer ago than this, such as 90d, and your copies of that age. Messages that were not shown, were not opened, or have an unsaved file stay, and so does the outbox."`
	Strangers bool     `help:"Delete the messages that are not proved to be from a contact, or with --older-than only the old ones. The same messages stay as with that flag, and so do your copies."`
	wallet.MailFlags
	wallet.ContactsFlag
}

func (d Delete) Validate() error {
	if (len(d.Which) > 0) == (d.OlderThan > 0 || d.Strangers) {
		return errors.New("want either the numbers of messages, a name, or --older-than and --strangers, alone or together")
	}
	_, err := d.numbers()
	return err
}

// name returns the argument that chooses a conversation, or "". Digits are never a name, even if a contact has that name.
func (d Delete) name() string {
	if len(d.Which) != 1 {
		return ""
	}
	bare := strings.Join(strings.Fields(contacts.Fold(d.Which[0])), "") // without all that the search for a name ignores
	if _, isNumber := wallet.ParseNumber(bare); isNumber || strings.Trim(bare, "0123456789") == "" {
		return ""
	}
	return d.Which[0]
}

func (d Delete) numbers() ([]wallet.Number, error) {
	if d.name() != "" {
		return nil, nil
	}
	numbers := make([]wallet.Number, len(d.Which))
	for i, text := range d.Which {
		if err := numbers[i].UnmarshalText([]byte(text)); err != nil {
			return nil, fmt.Errorf("%w: give numbers, or one name, in quotes if it has spaces", err)
		}
	}
	return numbers, nil
}

// Run prints how many messages and copies it has deleted. It checks all numbers first, and works offline.
func (d Delete) Run(ctx context.Context) error {
	folder, err := wallet.CorrespondentFlags{MailFlags: d.MailFlags}.Inbox()
	if err != nil {
		return err
	}
	if _, err := os.Stat(d.Mail); err != nil && d.Mail != "" {
		return err
	}
	defer wallet.ShareMail(string(folder))()
	owner, err := wallet.OpenAddress(d.Identity, notice.Print)
	if err != nil {
		return err
	}
	folder.Prune()
	end := time.Now().Add(-time.Duration(d.OlderThan))
	book, errBook := d.ReadBook() // a message that needs a contact's keys then does not open
	opener := wallet.OfflineOpener(owner, folder, book)
	opener.Convert(ctx, notice.Func(notice.Print).Warn)
	var entries []inbox.Entry
	var own []string
	anonymous := 0
	switch {
	case d.Strangers && errBook != nil:
		return errBook
	case d.Strangers:
		entries, anonymous, err = d.chooseStrangers(ctx, owner.DID(), opener)
	case d.name() != "":
		entries, own, err = d.chooseConversation(ctx, owner.DID(), opener)
	default:
		entries, err = d.choose(ctx, opener, end)
	}
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	messages, err := opener.Delete(ctx, entries)
	if errors.Is(err, inbox.ErrBusy) {
		return cli.Temporary(inbox.ErrNotDeleted)
	}
	if err == nil {
		folder.Files().TellOfKept(entries, notice.Func(notice.Print).Tell)
	}
	copies := 0
	if err == nil && d.OlderThan > 0 && !d.Strangers {
		copies, err = sent.In(string(folder)).DeleteBefore(ctx, end, wallet.SecretsOf(owner))
	} else if err == nil && len(own) > 0 {
		copies, err = sent.In(string(folder)).Delete(ctx, own)
	}
	_, unprinted := fmt.Printf("%d deleted\n", messages+copies)
	if d.Strangers && err == nil {
		cli.Tell("anonymous messages among them, such as those from your form: %d", anonymous)
	}
	return cli.Interrupted(ctx, cmp.Or(err, unprinted))
}

// choose returns the entries with the numbers, or else those that may go because they have arrived before end.
func (d Delete) choose(ctx context.Context, opener *opening.Opener, end time.Time) ([]inbox.Entry, error) {
	if numbers, _ := d.numbers(); len(numbers) > 0 { // Validate has checked them
		return d.Numbered(opener.Inbox, numbers...)
	}
	aged, err := opener.ArrivedBefore(ctx, end)
	tellOfSpared("have not opened", aged.Unopened)
	tellOfSpared(`have files that the next "holdmail read" saves`, aged.Unsaved)
	return aged.Deletable, err
}

// chooseStrangers returns the entries of strangers that may go, and how many of them are anonymous.
func (d Delete) chooseStrangers(ctx context.Context, owner did.ID, opener *opening.Opener) (entries []inbox.Entry, anonymous int, err error) {
	file, _ := d.ContactsFile() // the contacts were read
	if !paths.Exists(file) {
		return nil, 0, fmt.Errorf("%s is missing, so everybody would be a stranger: add a contact, or name the file with --contacts", file)
	}
	end := time.Now().AddDate(2, 0, 0) // a relay's clock may be ahead
	if d.OlderThan > 0 {
		end = time.Now().Add(-time.Duration(d.OlderThan))
	}
	all, err := d.choose(ctx, opener, end)
	for _, e := range all {
		msg := opener.Peek(e)
		sender := msg.From
		if msg.Weak {
			sender = did.ID(msg.Claimed)
		}
		if msg.Error != "" || sender.Canonical() == owner.Canonical() || receiving.PartnerWith(opener.Contacts, sender).Name != "" {
			continue
		}
		if entries = append(entries, e); !msg.Proved {
			anonymous++
		}
	}
	return entries, anonymous, err
}

func tellOfSpared(why string, entries []inbox.Entry) {
	var numbers []string
	for _, e := range entries {
		numbers = append(numbers, strconv.Itoa(e.Number))
	}
	if len(numbers) > 0 {
		cli.Tell("these messages %s, and stay unless you delete them by their numbers: %s", why, strings.Join(numbers, " "))
	}
}
