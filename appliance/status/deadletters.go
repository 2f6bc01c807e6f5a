package status

import (
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
)

// DeadLetters are messages that a delivery policy should have sent to other relays. That failed for the
// same reason, so the relay keeps them in their recipients' mailboxes.
type DeadLetters struct {
	Reason string    `json:"reason"`
	Count  int64     `json:"count"`
	Newest time.Time `json:"newest"` // arrival of the last one in its mailbox
	// Unlisted means that none of their owners is on the relay's list. Only the operator sees it.
	Unlisted bool `json:"unlisted,omitempty"`
}

// didPattern matches a DID in a reason, with the colon in front of it.
var didPattern = lazy.Regexp(`(:? )?\bdid:[^\s;]+`)

// WithoutDIDs returns a reason without the DIDs in it.
func WithoutDIDs(reason string) string {
	return strings.TrimSpace(didPattern().ReplaceAllString(reason, ""))
}

// AddDeadLetter adds a dead letter to those with the same reason. It removes DIDs from the reason.
func (s *Snapshot) AddDeadLetter(reason string, received time.Time) {
	r := Routes{DeadLetters: s.DeadLetters}
	r.AddDeadLetter(reason, received)
	s.DeadLetters = r.DeadLetters
}

// AddDeadLetter is like Snapshot.AddDeadLetter.
func (r *Routes) AddDeadLetter(reason string, received time.Time) {
	r.AddDeadLetters(DeadLetters{Reason: reason, Count: 1, Newest: received})
}

// AddDeadLetters is like AddDeadLetter, for several with one reason.
func (r *Routes) AddDeadLetters(more DeadLetters) {
	reason := WithoutDIDs(more.Reason)
	same := func(d DeadLetters) bool { return d.Reason == reason }
	i := slices.IndexFunc(r.DeadLetters, same)
	if i < 0 && len(r.DeadLetters) >= maxReasons {
		reason = others.text
		i = slices.IndexFunc(r.DeadLetters, same)
	}
	if i < 0 {
		i = len(r.DeadLetters)
		r.DeadLetters = append(r.DeadLetters, DeadLetters{Reason: reason, Unlisted: true})
	}
	d := &r.DeadLetters[i]
	d.Count += more.Count
	d.Unlisted = d.Unlisted && more.Unlisted
	if more.Newest.After(d.Newest) {
		d.Newest = more.Newest
	}
}
