package receiving

import (
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/letter"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// Exchange chooses and orders the letters of one conversation, as read NAME does.
type Exchange struct {
	account account
	partner partner
}

// ExchangeWith returns the conversation with the person who has or had a DID.
func (m *Mailbox) ExchangeWith(book contacts.Book, id did.ID) Exchange {
	c, ok := book.Of(id)
	if !ok {
		c, ok = book.ByFormer(id)
	}
	if !ok {
		c = contacts.Contact{DID: id}
	}
	return Exchange{m.c.account, partnerOf(book, c)}
}

// Exact returns the conversation without the former DIDs that are another contact's by now.
func (x Exchange) Exact(book contacts.Book) Exchange {
	return Exchange{x.account, x.partner.exact(book)}
}

// DIDs returns the partner's former DIDs, and the present one.
func (x Exchange) DIDs() []did.ID { return x.partner.dids }

// MayInclude reports whether a letter that names this sender, which may be "", can belong to the conversation.
func (x Exchange) MayInclude(named did.ID) bool { return named == "" || x.partner.has(named) }

// Includes reports whether a letter belongs to the conversation.
func (x Exchange) Includes(l letter.Letter) bool { return x.partner.wrote(l) }

// Doubts reports whether a letter that is left out claims to belong to the conversation.
func (x Exchange) Doubts(l letter.Letter) bool { return x.partner.has(did.ID(l.Claimed)) }

// Turn is one letter of a conversation.
type Turn struct {
	Own      *letter.Copy // nil for a received letter
	Received int          // the index of that letter
}

// Turns puts the owner's copies between the received letters, which come oldest first. It returns the last count turns,
// newest first, and as many more as it takes to include each new letter. With an error, the turns lack the copies.
func (x Exchange) Turns(received []letter.Letter, count int) (turns []Turn, hasEarlier bool, err error) {
	copies, err := sent.In(string(x.account.inbox)).List(x.account.owner.DID(), x.partner.dids...)
	if err != nil {
		err = fmt.Errorf("your own messages are left out: %w", err)
	}
	firstNew := slices.IndexFunc(received, func(l letter.Letter) bool { return l.New })
	secrets := wallet.SecretsOf(x.account.owner)
	i, j := len(received)-1, len(copies)-1
	var own *ownLetter // copies[j]
	for i >= 0 || j >= 0 {
		lacksNew := firstNew >= 0 && i >= firstNew
		if len(turns) >= count && !lacksNew {
			return turns, true, err
		}
		if own == nil && j >= 0 {
			own = &ownLetter{Entry: copies[j]}
		}
		if own == nil || (i >= 0 && own.precedes(received[i], secrets)) {
			turns = append(turns, Turn{Received: i})
			i--
		} else {
			turns = append(turns, Turn{Own: new(own.open(secrets))})
			own = nil
			j--
		}
	}
	return turns, false, err
}
