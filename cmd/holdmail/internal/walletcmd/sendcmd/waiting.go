package sendcmd

import "github.com/holdmail/holdmail/appliance/did"

// OpenLettersTo returns the ids, as outbox lists them, of the letters that may still be delivered to a DID.
func (p Retrier) OpenLettersTo(to did.ID) (ids []string) {
	for _, e := range p.entries() {
		if e.IsOpen() && e.To.Canonical() == to.Canonical() {
			ids = append(ids, e.ID[:shortID])
		}
	}
	return ids
}
