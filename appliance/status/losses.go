package status

import (
	"fmt"
	"time"
)

// Loss counts the messages that were lost in one way.
type Loss struct {
	Count int64     `json:"count"`
	Last  time.Time `json:"last,omitzero"`
}

// Plus returns the sum of two counts.
func (l Loss) Plus(more Loss) Loss {
	l.Count += more.Count
	if more.Last.After(l.Last) {
		l.Last = more.Last
	}
	return l
}

// Losses count what has not reached its recipients. A message for several recipients counts for each.
type Losses struct {
	Expired Loss `json:"expired"` // messages that were accepted, and never fetched
	Refused Loss `json:"refused"` // messages that found no room; each resend counts
	// Left is mail that has expired after a wallet had fetched it and left it at the relay. It is no loss.
	Left Loss `json:"left,omitzero"`
}

// Expiring is what has not been fetched, and has at most a seventh of its life left.
type Expiring struct {
	Count       int64 `json:"count"`
	SecondsLeft int64 `json:"secondsLeft"` // the time until the first one expires
}

// AllLosses are the losses of a store since it began to count them, and those that are about to happen.
type AllLosses struct {
	Mail        Losses `json:"mail"`
	Webhooks    Losses `json:"webhooks"`
	OpenPayload Losses `json:"openPayload"`

	// Listed is the part of Mail and OpenPayload that was for owners on the relay's list, until 90 days after the last
	// loss. It leaves out mail that has expired after its sender had shortened its life.
	Listed Losses `json:"listed"`
	// NoRoom is the part of Listed.Refused at which the mailbox or the store was full. Others were only too large.
	NoRoom Loss `json:"noRoom,omitzero"`
	// Full counts the refusals at the mailboxes of listed owners that have not been emptied since.
	Full Loss `json:"full,omitzero"`
	// FullUnlisted is the same for the last few other mailboxes that have refused mail since the start.
	FullUnlisted Loss `json:"fullUnlisted,omitzero"`
	// MaybeFull counts the refusals at all other mailboxes, if the relay no longer knows which has refused last, and that one may still be full.
	MaybeFull Loss `json:"maybeFull,omitzero"`

	ExpiringMail     Expiring `json:"expiringMail,omitzero"` // mail of listed owners, unless its sender has shortened its life
	ExpiringWebhooks Expiring `json:"expiringWebhooks,omitzero"`

	Problem string `json:"problem,omitempty"` // why these figures are incomplete
}

// In says when the first expires, rounded down, such as "in 23 hours".
func (e Expiring) In() string {
	switch s := e.SecondsLeft; {
	case s >= 2*24*3600:
		return fmt.Sprintf("in %d days", s/(24*3600))
	case s >= 2*3600:
		return fmt.Sprintf("in %d hours", s/3600)
	case s >= 2*60:
		return fmt.Sprintf("in %d minutes", s/60)
	}
	return "within two minutes"
}
