package pickup

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"sync"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/contentid"
)

// digest is the SHA-256 of an envelope.
type digest [sha256.Size]byte

// Once is a Store for pickups that run at the same time at several relays. It passes each
// envelope on to another Store once, even if several relays have it.
//
// It compares whole envelopes and never ids. A relay chooses the ids of its messages, so a
// hostile one could copy the id of another relay's message. Once replaces each id by one that
// it derives from the envelope.
type Once struct {
	store   Store
	history *History

	mu      sync.Mutex // guards all below, and the use of store and history
	saved   map[digest]bool
	pending []digest // of saved, since the last Sync
	saveErr error    // of the first failed Save
	syncErr error    // of the first failed Sync
}

// NewOnce returns a Once that passes messages on to store. Envelopes in history are not saved
// again. history may be nil.
func NewOnce(store Store, history *History) *Once {
	return &Once{store: store, history: history, saved: map[digest]bool{}}
}

// Save saves the message if no equal one was saved before. The first error of the store, other
// than ErrTaken, is returned for all later messages: the store may have written half of one.
func (o *Once) Save(m client.Message) error {
	d := digest(sha256.Sum256([]byte(m.Envelope)))
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.saved[d] || o.history.has(d) {
		return nil
	}
	if err := cmp.Or(o.saveErr, o.syncErr); err != nil {
		return err
	}
	m.ID = contentid.Of(d)
	if err := o.store.Save(m); err != nil {
		if !errors.Is(err, ErrTaken) {
			o.saveErr = err
		}
		return err
	}
	o.saved[d] = true
	o.pending = append(o.pending, d)
	return nil
}

// Sync syncs the store, then adds the saved messages to the history. The first error is
// returned by all later calls: after a failed sync, the next one may succeed without the data.
func (o *Once) Sync() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.syncErr == nil {
		if o.syncErr = o.store.Sync(); o.syncErr == nil { // what is in the history is acknowledged unseen
			o.syncErr = o.history.add(o.pending)
		}
		o.pending = nil
	}
	return o.syncErr
}
