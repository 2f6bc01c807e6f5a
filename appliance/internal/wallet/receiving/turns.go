package receiving

import (
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// Turn is one message of a conversation, from either side.
type Turn struct {
	inbox.Entry                     // For a copy, ID is its name and Arrived is the time of writing.
	Message     opening.Message     // It is zero for a copy, and for a received message that is not opened.
	Own         func() opening.Copy // It opens the copy, once. It is nil for a received message.
}

// Turns returns the received messages with the owner's copies between them, newest first. The received messages must come
// newest first, and the copies oldest first. It looks one message ahead on each side.
func (m *Mailbox) Turns(received iter.Seq[Turn], copies []sent.Entry) iter.Seq[Turn] {
	return turns(received, copies, wallet.SecretsOf(m.c.owner), true)
}

// turns is like Mailbox.Turns in either direction.
func turns(received iter.Seq[Turn], copies []sent.Entry, secrets []didcrypt.Secret, newestFirst bool) iter.Seq[Turn] {
	return func(yield func(Turn) bool) {
		own := make([]*Turn, len(copies))
		for i, e := range copies {
			own[i] = &Turn{ID: e.Name, Arrived: e.Written, Own: sync.OnceValue(func() opening.Copy { return openCopy(e, secrets) })}
		}
		if newestFirst {
			slices.Reverse(own)
		}
		for t := range received {
			for len(own) > 0 && own[0].precedes(t) != newestFirst {
				if !yield(*own[0]) {
					return
				}
				own[0], own = nil, own[1:] // This frees its text.
			}
			if !yield(t) {
				return
			}
		}
		for ; len(own) > 0 && yield(*own[0]); own = own[1:] {
			own[0] = nil
		}
	}
}

// precedes reports whether a copy comes before a received message. A message follows the one that it answers, because the
// clock of the relay may differ from the clock of this computer. A received message has the time of its arrival, because
// its sender can write any date. If that message is not opened, only the times count, and the copy stays closed too.
func (t *Turn) precedes(received Turn) bool {
	switch msg := received.Message; {
	case msg.Thread != "" && msg.Thread == t.Own().ID:
		return true
	case msg.ID != "" && msg.ID == t.Own().Thread:
		return false
	}
	return !t.Arrived.After(received.Arrived.Add(time.Millisecond)) // A relay counts milliseconds.
}
