package losses

import (
	"cmp"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// count is a number of events, and the time of the last in Unix milliseconds.
type count struct {
	N    int64 `json:"n"`
	Last int64 `json:"last"`
}

func one(at time.Time) count { return count{1, at.UnixMilli()} }

func (c count) plus(d count) count { return count{c.N + d.N, max(c.Last, d.Last)} }

func (c count) loss() status.Loss {
	if c.N == 0 {
		return status.Loss{}
	}
	return status.Loss{Count: c.N, Last: time.UnixMilli(c.Last).UTC()}
}

// counts is the record of a mailbox or a hook, or a total.
type counts struct {
	Expired count `json:"expired,omitzero"`
	Left    count `json:"left,omitzero"`
	Refused count `json:"refused,omitzero"` // for a hook, all that were answered with 503

	Missed count `json:"missed,omitzero"` // the part of Expired in a mailbox that counts for all listed owners
	NoRoom count `json:"noRoom,omitzero"` // the part of Refused for a listed owner at which the mailbox or the store was full
	// The caps of a mailbox at its last refusal. Release 4 did not record them.
	MaxBytes    int64 `json:"maxBytes,omitzero"`
	MaxMessages int64 `json:"maxMessages,omitzero"`

	TooLarge count `json:"tooLarge,omitzero"` // requests to a hook
	TooMany  count `json:"tooMany,omitzero"`

	// Positions in a mailbox, as in storage.Message.
	Fetched uint64 `json:"fetched,omitzero"` // up to which a wallet has fetched the mail
	Warned  uint64 `json:"warned,omitzero"`  // of the newest message when the owner was warned
}

// Then implements tally.Events.
func (c counts) Then(d counts) counts {
	return counts{
		Expired: c.Expired.plus(d.Expired), Left: c.Left.plus(d.Left), Refused: c.Refused.plus(d.Refused),
		Missed: c.Missed.plus(d.Missed), NoRoom: c.NoRoom.plus(d.NoRoom),
		MaxBytes: cmp.Or(d.MaxBytes, c.MaxBytes), MaxMessages: cmp.Or(d.MaxMessages, c.MaxMessages),
		TooLarge: c.TooLarge.plus(d.TooLarge), TooMany: c.TooMany.plus(d.TooMany),
		Fetched: max(c.Fetched, d.Fetched), Warned: max(c.Warned, d.Warned),
	}
}

// Stored implements tally.Events.
func (c counts) Stored() counts { return c }

func (c counts) losses() status.Losses {
	return status.Losses{Expired: c.Expired.loss(), Refused: c.Refused.loss(), Left: c.Left.loss()}
}

type event = tally.Record[counts]

// The keys of the records.
const (
	allMail        = "all/mail"
	allWebhooks    = "all/webhooks"
	allOpenPayload = "all/openpayload"
	allListed      = "listed"
	allUnlisted    = "unlisted" // has only refusals
	mailboxes      = "mailbox/"
	hooks          = "hook/"
)

func mailboxKey(name storage.Name) string { return mailboxes + name.String()[:32] }

func keyOf(mailbox string) string { return mailboxKey(storage.NameOf(mailbox)) }

func total(key string, c counts) event { return event{Key: key, Rank: tally.Total, Value: c} }

// ofListed is forgotten with the last record of a listed owner.
func ofListed(c counts) event { return event{Key: allListed, Rank: tally.Listed, Value: c} }

func ofHook(hook storage.Hook, c counts) event {
	return event{Key: hooks + storage.Name(hook).String(), Rank: tally.Listed, Value: c}
}
