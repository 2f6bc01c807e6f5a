package pull

import (
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// maxWaiting is how many deliveries can wait here. Each takes about a kilobyte of memory.
const maxWaiting = 20_000

// room is what the deliveries of a hook take while they wait.
type room struct {
	jobs  int
	bytes int64 // that they take in the log
}

// addJob takes in a delivery that waits.
func (p *Pull) addJob(j *job) {
	if j.entry.LogBytes == 0 {
		j.entry.LogBytes = int64(len(j.entry.Sealed))
	}
	p.came++
	j.order, j.lanePath = p.came, lanePathOf(j.entry)
	p.jobs[j.entry.ID] = j
	if j.entry.Number == 0 {
		p.fresh[j] = true
	}
	p.changeRoom(j, 1)
}

// removeJob removes a delivery that is settled.
func (p *Pull) removeJob(j *job) {
	if p.jobs[j.entry.ID] == j {
		delete(p.jobs, j.entry.ID)
		p.changeRoom(j, -1)
	}
}

func (p *Pull) changeRoom(j *job, sign int) {
	r := p.rooms[j.entry.HookHash]
	r.jobs, r.bytes = r.jobs+sign, r.bytes+int64(sign)*j.entry.LogBytes
	p.rooms[j.entry.HookHash] = r
	if r.jobs == 0 {
		delete(p.rooms, j.entry.HookHash)
	}
}

// fits returns an error if a delivery of a hook does not fit. One hook gets at most half
// of the room, so that its flood does not stop the others.
func (p *Pull) fits(hookHash string, size int64) error {
	if err := p.Journal.FitsShare(hookHash); err != nil {
		return err
	}
	deliveries, bytes := 1, size
	for j := range p.fresh {
		deliveries, bytes = deliveries+1, bytes+int64(len(j.entry.Sealed))
	}
	r := p.rooms[hookHash]
	if len(p.jobs) >= maxWaiting || r.jobs >= maxWaiting/2 || r.jobs > 0 && r.bytes+size > p.Journal.Usage().LogMax/2 {
		return journal.ErrLogFull
	}
	return p.Journal.Fits(deliveries, bytes)
}

// hold is a delivery of a hook with an order that was left at the relay for lack of room. The later deliveries of the hook
// stay there too, until a registration ends all leases, and the relay hands out the oldest first again.
type hold struct {
	id       string
	size     int64
	received time.Time
	since    time.Time
	cause    error
}

// maxHold is how long a hold lasts at most. Its delivery may have expired at the relay.
const maxHold = time.Minute

// leave leaves a delivery at the relay for lack of room. If it is in an order, the later ones of its hook stay there too.
func (p *Pull) leave(s *sealed, inOrder bool, cause error) arrival {
	if _, held := p.holds[s.Hook]; !held && inOrder {
		p.holds[s.Hook] = hold{s.ID, int64(len(s.Sealed)), s.received(), time.Now(), cause}
	}
	p.polls.problem = cause.Error()
	if p.Once {
		p.missed = cause
	}
	return left
}

// checkHold returns an error if a delivery would overtake one that was left at the relay.
func (p *Pull) checkHold(s *sealed) error {
	h, held := p.holds[s.Hook]
	if held && h.id == s.ID && !p.polls.connected { // the relay is too full for a registration
		delete(p.holds, s.Hook)
		return nil
	}
	return h.cause
}

// isHoldOver reports whether the deliveries of a hook should be fetched again from the oldest.
func (p *Pull) isHoldOver() bool {
	for hash, h := range p.holds {
		if time.Since(h.since) >= maxHold || p.rooms[hash].jobs == 0 && p.fits(hash, h.size) == nil && p.fitsAhead(h.received) == nil {
			return true
		}
	}
	return false
}
