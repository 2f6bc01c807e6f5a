package readcmd

import (
	"time"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/pack"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sent"
)

// ownLetter is a copy that is opened when it is first needed.
type ownLetter struct {
	sent.Entry
	opened *letter.Copy
}

// precedes reports whether the copy is printed before a received letter. A letter follows the one that it answers,
// because the clock of the relay may differ from the clock of this computer.
func (own *ownLetter) precedes(l letter.Letter, secrets []pack.Secret) bool {
	switch c := own.open(secrets); {
	case l.Thread != "" && l.Thread == c.ID:
		return true
	case c.Thread != "" && c.Thread == l.ID:
		return false
	}
	return !own.Written.After(l.Arrived.Add(time.Millisecond)) // A relay counts milliseconds.
}

// open returns the copy. One that does not open has its time, its state and an error.
func (own *ownLetter) open(secrets []pack.Secret) letter.Copy {
	if own.opened != nil {
		return *own.opened
	}
	c := letter.Copy{Direction: letter.Sent, To: own.To, Created: own.Written.UTC().Truncate(time.Millisecond), Path: own.Path,
		State: string(own.State), Reason: own.Reason, Remark: remarkOn(own.State)}
	kept, err := own.Open(secrets)
	if err != nil {
		c.Error = err.Error()
	} else {
		c.ID, c.Thread, c.Text, c.Cut = kept.ID, kept.Thread, &kept.Text, kept.Cut
	}
	for _, f := range kept.Files {
		c.Attachments = append(c.Attachments, letter.Attachment{Name: f.Name, MediaType: f.MediaType, Bytes: f.Bytes})
	}
	own.opened = &c
	return c
}

// remarkOn explains a state. It returns "" for a letter that was delivered.
func remarkOn(state sent.State) string {
	switch state {
	case sent.Sent:
		return ""
	case sent.Sending:
		return "not delivered yet; a command is at work on it"
	case sent.Waiting:
		return "not delivered yet; the outbox tries it again"
	case sent.Expired:
		return "not delivered for seven days; it gets one more try"
	case sent.Interrupted:
		return "it may not have arrived; repeat its command to send it"
	case sent.GivenUp, sent.Cancelled:
		return "not delivered, unless only the relay's answer was lost"
	case sent.Refused, sent.NotSent:
		return "not delivered"
	}
	return "it has left the outbox, and may not have arrived"
}
