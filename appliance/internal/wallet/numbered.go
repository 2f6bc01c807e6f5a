package wallet

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

// maxNumbered is the size limit of an envelope that is named by its number, in bytes. No larger one opens.
const maxNumbered = 256 << 20

// Number is the number of a message on the command line.
type Number int

// UnmarshalText implements encoding.TextUnmarshaler.
func (n *Number) UnmarshalText(text []byte) error {
	number, ok := ParseNumber(string(text))
	if !ok || number < 0 {
		return fmt.Errorf("want a whole number, not %s", displayname.Quote(string(text)))
	}
	*n = Number(number)
	return nil
}

// ParseNumber reads the number of a message, for all commands. With leading zeros it is decimal, as in the names of the
// files. It may also have any other form of an integer on the command line.
func ParseNumber(text string) (number int, ok bool) {
	if n, err := strconv.Atoi(text); err == nil {
		return n, true
	}
	n, err := strconv.ParseInt(text, 0, strconv.IntSize)
	return int(n), err == nil
}

// Numbered returns the entries with these numbers, each once, or an error if one is missing or may mean another message.
func (f MailFlags) Numbered(folder inbox.Inbox, wanted ...Number) ([]inbox.Entry, error) {
	var numbers []int
	for _, number := range wanted {
		numbers = append(numbers, int(number))
	}
	seen, err := folder.SeenIf(func(e inbox.Entry) bool { return slices.Contains(numbers, e.Number) })
	if err != nil {
		return nil, err
	}
	for _, number := range numbers {
		if !slices.ContainsFunc(seen, func(e inbox.Entry) bool { return e.Number == number }) {
			return nil, cmp.Or(f.ErrElsewhere(folder, number, numbers),
				fmt.Errorf("no message has the number %d in %s: \"holdmail read --all\" prints the numbers, and needs the same --identity and --mail as this command", number, folder))
		}
	}
	if err := f.checkUnique(folder, seen, numbers); err != nil {
		return nil, err
	}
	return seen, nil
}

// OfflineOpener returns an Opener for the mail of owner that looks up no sender.
func OfflineOpener(owner *identity.Identity, folder inbox.Inbox, book contacts.Book) *opening.Opener {
	return &opening.Opener{Inbox: folder, Secrets: SecretsOf(owner), Contacts: book, MaxBytes: maxNumbered,
		Lookup: func(did.ID) (did.Party, error) { return did.Party{}, opening.ErrNotLookedUp }}
}

// ProvedMessage returns the message that read has printed with a number, or an error if its sender is not proved. It
// uses no network, and saves nothing.
func (f CorrespondentFlags) ProvedMessage(number Number) (opening.Message, error) {
	owner, err := OpenAddress(f.Identity, f.Notify)
	if err != nil {
		return opening.Message{}, err
	}
	folder, err := f.Inbox()
	if err != nil {
		return opening.Message{}, err
	}
	seen, err := f.Numbered(folder, number)
	if err != nil {
		return opening.Message{}, err
	}
	book, _ := f.ReadBook() // The caller reads the contacts too, and reports the error.
	msg := OfflineOpener(owner, folder, book).Peek(seen[0])
	switch {
	case msg.Error != "":
		return opening.Message{}, fmt.Errorf("the sender of message %d %w, because the message does not open: %s", number, ErrNotProved, displayname.Line(msg.Error))
	case msg.Claimed == "" && !msg.Proved:
		return opening.Message{}, fmt.Errorf("the sender of message %d %w: the message is anonymous", number, ErrNotProved)
	case !msg.Proved:
		return opening.Message{}, fmt.Errorf("the sender of message %d %w, so somebody else may have written it: if you know the sender's DID from elsewhere, give that instead", number, ErrNotProved)
	}
	return msg, nil
}

// ErrNotProved is a part of the error of ProvedMessage for a message without a proved sender.
var ErrNotProved = errors.New("is not proved")

// UnprovedJunkAdvice is the remedy for junk without a proved sender.
const UnprovedJunkAdvice = "if it has come through your short link, ask the relay's operator to give that link another name"
