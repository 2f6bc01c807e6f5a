package inboxcmd

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// queued is a message of the outbox. sending.Queued explains the fields.
type queued struct {
	Key     string     `json:"key"`
	State   sent.State `json:"state"`
	Name    string     `json:"name"`
	Start   string     `json:"start"` // of the text, or else the name of the first file
	NextTry time.Time  `json:"nextTry,omitzero"`
	Until   time.Time  `json:"until"`
	Cause   string     `json:"cause"`
	CanTry  bool       `json:"canTry"`
}

// queuedOf gives the recipients of letters their present names.
func (s *server) queuedOf(letters []sending.Queued, contacts []address) []queued {
	all := []queued{}
	for _, l := range letters {
		if i := slices.IndexFunc(contacts, func(c address) bool { return c.DID.Canonical() == l.To }); i >= 0 {
			l.Name = contacts[i].Name
		}
		start := l.Copy.Text
		if start == "" && len(l.Copy.Files) > 0 {
			start = l.Copy.Files[0].Name
		}
		all = append(all, queued{l.ID, l.State, recipientName(l.Name, l.To), line(start, maxStart), l.NextTry, l.Until, plainCause(l.Cause),
			l.CanTry && !s.flags.Offline})
	}
	return all
}

// onQueued returns a call that applies do to the message with a key. A failure becomes a warning, because its entry may be gone.
func (s *server) onQueued(do func(key string) error) func(string) (none, error) {
	return func(key string) (none, error) {
		s.warnOf(do(key))
		return none{}, nil
	}
}

func (s *server) cancelQueued(key string) error { return s.backlogs.Cancel(s.ctx, key) }

// recipientName returns the name of a contact, which may be "", or else the name that the list has for a stranger.
func recipientName(name string, id did.ID) string {
	return cmp.Or(displayname.Line(name), "the stranger "+hashName(id))
}

// plainCause returns why an attempt has failed, for the page. It may quote a relay.
func plainCause(cause string) string { return displayname.Text(shortened(cause, maxNoticeLength)) }
