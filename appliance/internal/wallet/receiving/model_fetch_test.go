package receiving

import (
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/appliance/client"
)

// modelFetch is what the model knows of the fetch of one command.
type modelFetch struct {
	keeps  bool // it removes nothing from the relay
	before relayState
	served int // how many of the relay's served messages the model has saved
}

// beginFetch sets the relay's fault for the next command.
func (h *history) beginFetch(f fault, keeps bool) {
	h.relay.change(func() { h.relay.fault, h.relay.served, h.relay.removed, h.relay.hasFailed = f, nil, nil, false })
	h.fetch = &modelFetch{keeps: keeps, before: h.relay.state()}
	if h.fetch.before.isOld && (keeps || h.hasLostParts) { // it sends all that stays
		h.mayRepeat = true
	}
}

// saveServed saves in the model what the relay has sent so far.
func (h *history) saveServed() {
	if h.fetch == nil {
		return
	}
	served := h.relay.state().served
	for _, m := range served[h.fetch.served:] {
		e := h.envelopeOf(m)
		if _, isRepeat := h.downloads[m.ID]; isRepeat && e.isPart() && e.isSaved && !h.mayRepeat {
			h.t.Fatalf("%s is downloaded twice", e.name)
		}
		if _, isKnown := h.downloads[m.ID]; !isKnown {
			h.downloads[m.ID] = h.now
		}
		h.save(e)
	}
	h.fetch.served = len(served)
}

func (h *history) envelopeOf(m client.Message) *modelEnvelope {
	return h.all[slices.IndexFunc(h.all, func(e *modelEnvelope) bool { return e.bytes == m.Envelope })]
}

func (h *history) save(e *modelEnvelope) {
	if !e.isDeleted {
		e.isSaved, e.savedAt = true, h.now
	}
}

// endFetch checks what a command has done at the relay, and reports whether the relay has worked.
func (h *history) endFetch() (hasWorked bool) {
	h.saveServed()
	after := h.relay.state()
	h.checkRemovals(after)
	if !after.hasFailed {
		h.checkRest(after)
	}
	if !after.hasFailed && !h.fetch.keeps {
		h.expire()
	}
	h.forgetDownloads(after)
	return !after.hasFailed
}

// forgetDownloads allows the downloads that the fetch may make necessary, and ends it.
func (h *history) forgetDownloads(after relayState) {
	if after.hasFailed && (after.isOld || after.fault.LosesAck) {
		h.mayRepeat = true
	}
	if len(after.mail) == 0 {
		h.mayRepeat = false
	}
	h.fetch = nil
}

// checkRemovals checks that the command has removed only saved mail, and no part that another computer may need.
func (h *history) checkRemovals(after relayState) {
	parts := h.partsIn(h.fetch.before.mail)
	for _, m := range after.removed {
		e := h.envelopeOf(m)
		isDue := after.isCrowdedBy(parts) || h.now-h.downloads[m.ID] > uploadTime
		switch {
		case h.fetch.keeps || (!e.isSaved && !e.isDeleted):
			h.t.Fatalf("%s is removed from the relay, and is not saved or is to be kept", e.name)
		case e.isLoose() && !isDue:
			h.t.Fatalf("%s is removed from the relay before its message has come", e.name)
		}
	}
}

func (h *history) partsIn(mail []client.Message) int {
	return len(slices.DeleteFunc(slices.Clone(mail), func(m client.Message) bool { return !h.envelopeOf(m).isPart() }))
}

func (s relayState) isCrowdedBy(parts int) bool {
	return parts > 0 && (s.isOld || 2*parts*minPartBytes >= s.room)
}

// checkRest checks the mail that stays at the relay after a complete fetch.
func (h *history) checkRest(after relayState) {
	for _, m := range after.mail {
		e := h.envelopeOf(m)
		switch {
		case e.isPart() && !e.letter.isSaved && !e.isDeleted:
		case !e.isSaved && !e.isDeleted:
			h.t.Fatalf("%s is missed", e.name)
		case !h.fetch.keeps:
			h.t.Fatalf("%s stays at the relay", e.name)
		}
	}
	if !h.fetch.keeps && after.isCrowdedBy(len(after.mail)) {
		h.t.Fatalf("%d parts stay at the relay, which is half of their share", len(after.mail))
	}
}

// expire removes from the model the parts that have waited for their message for over a week.
func (h *history) expire() {
	for _, e := range h.all {
		if e.isLoose() && h.isOld(e) {
			e.isSaved, h.hasLostParts = false, true
		}
	}
}

func (h *history) isOld(e *modelEnvelope) bool { return h.now-e.savedAt > 7*24*time.Hour }

// fetchWithoutRoom fetches with the inbox page during a shortage. The folder may then lack only what the relay still has,
// and parts that were a week old.
func (h *history) fetchWithoutRoom() {
	page, err := OpenMailbox(h.t.Context(), h.flags())
	h.must(err)
	defer page.Close()
	end := h.shortages[rapid.IntRange(0, len(h.shortages)-1).Draw(h.t, "shortage")](h)
	h.beginFetch(fault{}, false)
	h.mayRepeat, h.hasLostParts = true, true
	wasOld := map[*modelEnvelope]bool{}
	for _, e := range h.all {
		wasOld[e] = e.isLoose() && h.isOld(e)
	}
	h.t.Logf("the fetch ends with %v", page.Fetch(h.t.Context()))
	end()
	h.saveServed()
	after := h.relay.state()
	h.checkRemovals(after)
	names, _ := h.listFiles()
	for _, e := range h.all {
		if !e.isSaved || e.isIn(names) {
			continue
		}
		isAtRelay := slices.ContainsFunc(after.mail, func(m client.Message) bool { return m.Envelope == e.bytes })
		if !isAtRelay && !wasOld[e] {
			h.t.Fatalf("%s is lost", e.name)
		}
		e.isSaved = false
	}
	h.forgetDownloads(after)
}
