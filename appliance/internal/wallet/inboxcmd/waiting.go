package inboxcmd

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
)

// backlog is the mail that waits for one recipient.
type backlog struct {
	To       did.ID    `json:"to"`
	Name     string    `json:"name"`
	Messages int       `json:"messages"`
	Until    time.Time `json:"until"` // when the oldest gets its last attempt
	Cause    string    `json:"cause"`
}

// waiting returns what waits now. The recipients have their present names.
func (s *server) waiting(contacts []address) []backlog {
	waiting := []backlog{}
	for _, b := range s.backlogs.List() {
		if i := slices.IndexFunc(contacts, func(c address) bool { return c.DID.Canonical() == b.To }); i >= 0 {
			b.Name = contacts[i].Name
		}
		waiting = append(waiting, backlog{b.To, recipientName(b.Name, b.To), b.Letters, b.Until, plainCause(b.Cause)})
	}
	return waiting
}

// recipientName returns the name of a contact, which may be "", or else the name that the list has for a stranger.
func recipientName(name string, id did.ID) string {
	return cmp.Or(displayname.Line(name), "the stranger "+hashName(id))
}

// terminalAdvice matches the clauses of an error that name a setting of somebody else's relay, or a command for which the
// page has a button.
var terminalAdvice = lazy.Regexp(`(, and|, or|;) [^,;]* can raise [^;]*| \((ARCHON|client)_[^)]*\)|;[^;]* holdmail outbox --cancel [^;]*`)

// plainCause returns why an attempt has failed, for the page. The terminal gets the whole error.
func plainCause(cause string) string {
	return displayname.Text(shortened(terminalAdvice().ReplaceAllString(cause, ""), maxNoticeLength))
}
