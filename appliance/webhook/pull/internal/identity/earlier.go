package identity

import (
	"slices"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// With repeats=withhold, the content of a request takes the place of its sender's id as the event. A resend keeps the id
// if its event has failed before the hook got that option. Otherwise both the resend and a replay would run the event.

// Earlier has the events of the deliveries that waited or had failed when the hooks last changed.
type Earlier map[[32]byte]bool

// SetEvent sets e.Event to the digest that proves other deliveries to belong to the same event, if there is one. It prefers
// an earlier event among the digests to the content.
func (events Earlier) SetEvent(e *journal.Entry, id Identity) {
	id.setEvent(e)
	if id.content == [32]byte{} || e.Event != id.content {
		return
	}
	if i := slices.IndexFunc(id.digests, func(digest [32]byte) bool { return events[digest] }); i >= 0 {
		e.Event = id.digests[i] // the content is the last
	}
}
