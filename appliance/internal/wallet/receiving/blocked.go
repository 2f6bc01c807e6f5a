package receiving

import (
	"errors"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

// lookupAmong returns a Lookup that waits for the DIDs on a list, and asks for no others.
func (v *visit) lookupAmong(list contacts.List) func(did.ID) (did.Party, error) {
	return func(id did.ID) (did.Party, error) {
		if _, ok := list.Of(id); !ok {
			return did.Party{}, opening.ErrNotLookedUp
		}
		answer := v.senders.start(id)
		<-answer.done
		return answer.result()
	}
}

// senderIn returns the proved sender of a message, or the sender with the key that is missing to open it, or "".
func senderIn(msg opening.Message) did.ID {
	if unknown, ok := errors.AsType[*didcrypt.SenderError](msg.Cause); ok {
		return unknown.Sender
	}
	return msg.From
}

// drops reports whether a message is from a blocked sender, and notes its parts if so.
func (v *visit) drops(e inbox.Entry, envelope string) bool {
	if v.offline == nil {
		v.offline = v.offlineOpener()
	}
	opener := *v.offline
	if len(opener.Contacts.Blocked) == 0 {
		return false
	}
	opener.Lookup = v.lookupAmong(opener.Contacts.Blocked)
	_, isBlocked := opener.Contacts.Blocked.Of(senderIn(opener.SenderOf(e, []byte(envelope))))
	if isBlocked {
		v.dropped[e.ID] = opener.PartsIn(e, []byte(envelope))
	}
	return isBlocked
}

// isDropped reports whether a part belongs to a message of a blocked sender.
func (v *visit) isDropped(part string) bool {
	for _, parts := range v.dropped {
		if slices.Contains(parts, part) {
			return true
		}
	}
	return false
}

// dropParts removes the loose parts of the dropped messages. After a failure they go as all loose parts do.
func (v *visit) dropParts() {
	if len(v.dropped) == 0 {
		return
	}
	v.withInbox(func() error {
		loose, _ := v.inbox.Loose().List()
		_, err := v.inbox.Loose().Remove(slices.DeleteFunc(loose, func(p inbox.LoosePart) bool { return !v.isDropped(p.ID) }))
		return err
	})
}
