package receiving

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// Contents are what the mail folder has of one conversation.
type Contents struct {
	Partner  string        // a name, or else a DID
	Received []inbox.Entry // proved to be from the partner
	Copies   []sent.Entry
	Doubtful int // the further entries that name the partner, and are not proved or do not open
}

// ContentsOf returns the conversation of an owner with a contact or a DID. It changes no entry.
func ContentsOf(ctx context.Context, f wallet.CorrespondentFlags, owner did.ID, o *opening.Opener, name string) (Contents, error) {
	p, err := findPartner(f, name)
	if err != nil {
		return Contents{}, err
	}
	p = p.Exact(o.Contacts)
	fresh, errNew := o.Inbox.NewExcept(nil) // first, so that an entry that moves is in one of the lists
	isListed := inbox.OneOf(fresh)
	seen, errSeen := o.Inbox.SeenIf(func(e inbox.Entry) bool { return !isListed(e) })
	copies, errCopies := sent.In(string(o.Inbox)).List(owner, p.DIDs...)
	c := Contents{Partner: p.String(), Copies: copies}
	for _, e := range slices.Concat(fresh, seen) {
		if ctx.Err() != nil || !p.mayHaveWritten(o, e) {
			continue
		}
		switch msg := o.Skim(e); {
		case p.Wrote(msg):
			c.Received = append(c.Received, e)
		case p.IsClaimedBy(msg):
			c.Doubtful++
		}
	}
	return c, cmp.Or(context.Cause(ctx), errNew, errSeen, errCopies)
}
