package pull

import (
	"slices"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// With repeats=withhold, the content of a request takes the place of its sender's id as the event. A resend keeps the id
// if its event has failed before the hook got that option. Otherwise both the resend and a replay would run the event.

// earlierEvents has the events of the deliveries that waited or had failed when the hooks last changed.
type earlierEvents map[[32]byte]bool

// maxEarlier is how many deliveries readEarlierEvents reads.
const maxEarlier = 10_000

// readEarlierEvents sets p.earlier from the newest deliveries that wait or have failed, if any hook withholds equal requests.
func (p *Pull) readEarlierEvents() {
	p.earlier = earlierEvents{}
	if !slices.ContainsFunc(p.hooks.all, func(h Hook) bool { return h.Repeats == withhold }) {
		return
	}
	for d := range p.unsavedNew {
		p.earlier[d.entry.Event] = true
	}
	left := maxEarlier
	for e, err := range p.Journal.Search(0, "", true) {
		if err != nil {
			p.fail(err)
			return
		}
		p.earlier[e.Event] = true
		if left--; left == 0 {
			return
		}
	}
}

// setEvent is like id.setEvent, but prefers an earlier event among the digests to the content.
func (events earlierEvents) setEvent(e *journal.Entry, id identity) {
	id.setEvent(e)
	if id.content == [32]byte{} || e.Event != id.content {
		return
	}
	if i := slices.IndexFunc(id.digests, func(digest [32]byte) bool { return events[digest] }); i >= 0 {
		e.Event = id.digests[i] // the content is the last
	}
}
