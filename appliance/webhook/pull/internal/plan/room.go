package plan

import "github.com/holdmail/holdmail/appliance/webhook/pull/journal"

// maxWaiting is how many deliveries can wait here. Each takes about a kilobyte of memory.
const maxWaiting = 20_000

// hookUsage is the number and size of a hook's pending deliveries.
type hookUsage struct {
	deliveries int
	bytes      int64 // their size in the log
}

// addPending adds a delivery to p.pending, and to its hook's usage.
func (p *Plan) addPending(d *pending) {
	if d.entry.LogBytes == 0 {
		d.entry.LogBytes = int64(len(d.entry.Sealed)) + journal.RecordBytes
	}
	p.arrivals++
	d.position, d.orderPath = p.arrivals, orderPathOf(d.entry)
	p.pending[d.entry.ID] = d
	if d.entry.Number == 0 {
		p.unsavedNew[d] = true
	}
	p.changeUsage(d, 1)
}

// removePending removes a delivery that is settled.
func (p *Plan) removePending(d *pending) {
	if p.pending[d.entry.ID] == d {
		delete(p.pending, d.entry.ID)
		p.changeUsage(d, -1)
		p.freeRequest(d)
	}
}

// maxKeptBytes limits the decrypted requests that stay in memory although the journal has them.
const maxKeptBytes = 4 << 20

// headerBytes is what a header takes in memory besides its text.
const headerBytes = 32

// keepRequest keeps the request of a delivery that was saved, if there is room, so that its first try need not decrypt
// it again.
func (p *Plan) keepRequest(d *pending) {
	if d.request == nil || d.keptBytes > 0 {
		return
	}
	d.keptBytes = d.entry.LogBytes + int64(cap(d.request.Headers))*headerBytes
	p.keptBytes += d.keptBytes
	if p.keptBytes > maxKeptBytes {
		p.freeRequest(d)
	}
}

// freeRequest frees the decrypted request of a delivery. The next try decrypts it again, and checks its path again.
func (p *Plan) freeRequest(d *pending) {
	p.keptBytes -= d.keptBytes
	d.request, d.keptBytes = nil, 0
}

func (p *Plan) changeUsage(d *pending, sign int) {
	r := p.usage[d.entry.HookHash]
	r.deliveries, r.bytes = r.deliveries+sign, r.bytes+int64(sign)*d.entry.LogBytes
	p.usage[d.entry.HookHash] = r
	if r.deliveries == 0 {
		delete(p.usage, d.entry.HookHash)
	}
}

// HasRoom reports whether a hook may add a delivery with so many sealed bytes. free is the part of the log that no waiting
// delivery takes. A hook may take no more than remains free, so that stuck hooks leave room for the others.
func (p *Plan) HasRoom(hookHash string, size, free int64) bool {
	own := p.usage[hookHash]
	if own.deliveries == 0 {
		return len(p.pending) < maxWaiting
	}
	deliveries, bytes := p.New()
	free -= bytes + size + int64(deliveries+1)*journal.RecordBytes
	return own.deliveries+1 <= maxWaiting-len(p.pending)-1 && own.bytes+size+journal.RecordBytes <= free
}

// New returns the number and the sealed bytes of the deliveries that the journal does not have yet.
func (p *Plan) New() (deliveries int, bytes int64) {
	for d := range p.unsavedNew {
		bytes += int64(len(d.entry.Sealed))
	}
	return len(p.unsavedNew), bytes
}

// Pending returns how many deliveries of a hook wait for a target or for their commit.
func (p *Plan) Pending(hookHash string) int { return p.usage[hookHash].deliveries }
