package inbox

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/base/contentid"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// Store returns a store for one pickup. It takes no lock, so neither a slow relay nor a slow reader holds up another
// pickup: the copies of an envelope have one name, and ShowNew drops those that come late.
func (in Inbox) Store() *Store {
	return &Store{inbox: in, Guard: func(write func() error) error { return write() }}
}

// Store is a pickup.Store that saves envelopes as new entries. It gives each a file, with the time at which it arrived at
// the relay. It saves a part as a loose part instead. It is not safe for concurrent use.
type Store struct {
	// Guard runs each write to the inbox, or refuses it with an error.
	Guard func(write func() error) error
	// TakesPart, unless it is nil, reports whether a part that the inbox lacks is to be saved.
	TakesPart func(id string, bytes int) bool
	// TakesMessage is like TakesPart for any other envelope. Add returns ErrDeclined if it reports false.
	TakesMessage func(Entry, client.Message) bool

	inbox   Inbox
	added   map[string]bool // ids; nil before the first message
	parts   map[string]bool // the ids of the parts that have come
	used    bool
	batch   batch
	written int       // files since the last Sync
	last    time.Time // of the last file
	unsure  bool      // a name may not be on the disk yet
	failed  error     // of the first write; the envelopes that stay in batch must not be acknowledged
	damaged error     // of a sync of names; no envelope may be acknowledged

	hasNewParts bool
}

// ErrDeclined means that TakesMessage has kept an envelope from being saved.
var ErrDeclined = errors.New("the message is not saved")

// Fits reports whether the disk has room for a stranger's envelope, after those that are not written yet.
func (s *Store) Fits(envelopeBytes int) bool {
	cost := CostOf(int64(envelopeBytes))
	for _, p := range s.batch {
		cost += int64(len(p.envelope)) + FileOverhead
	}
	return cost <= RoomAt(string(s.inbox)).Spare
}

// Used reports whether the Store has saved an envelope that the inbox did not have.
func (s *Store) Used() bool { return s.used }

// MarkUsed makes Used report true, for a pickup that has got further without saving.
func (s *Store) MarkUsed() { s.used = true }

// HasNewParts reports whether the Store has saved a part that the inbox did not have.
func (s *Store) HasNewParts() bool { return s.hasNewParts }

// Reset prepares the Store for another pickup, also after a failure. Used and HasNewParts keep their results.
func (s *Store) Reset() {
	*s = Store{Guard: s.Guard, TakesPart: s.TakesPart, TakesMessage: s.TakesMessage, inbox: s.inbox, used: s.used, hasNewParts: s.hasNewParts}
}

// IsPart reports whether an entry of Add is a part.
func (s *Store) IsPart(e Entry) bool { return s.parts[e.ID] }

// WasDeleted reports whether an entry of Add is known to be the copy of a message that the owner has deleted.
func (s *Store) WasDeleted(e Entry) bool {
	if recorded, _ := s.inbox.record().find(e); len(recorded) == 0 { // Add has reported the error
		return false
	}
	kept, err := s.inbox.SeenIf(OneOf([]Entry{e}))
	return err == nil && len(kept) == 0
}

// Save implements pickup.Store.
func (s *Store) Save(m client.Message) error {
	_, _, err := s.Add(m)
	return err
}

// Add is like Save. It also returns the entry, with only its ID, and whether the inbox lacked it. It writes nothing for
// an envelope that the inbox has, or has shown. A loose part that comes again counts as saved now.
func (s *Store) Add(m client.Message) (e Entry, added bool, err error) {
	if err := cmp.Or(s.failed, s.begin()); err != nil {
		return Entry{}, false, err
	}
	e.ID = idOf(m.Envelope)
	if recorded, err := s.inbox.record().find(e); err != nil || len(recorded) > 0 || s.added[e.ID] {
		return e, false, err
	}
	folder, arrival := s.inbox.path(newFolder), s.arrival
	isPart := didcrypt.IsPart(strings.NewReader(m.Envelope))
	if isPart {
		s.parts[e.ID] = true
		if claimed, err := s.inbox.Claims().log().find(e.ID); err != nil || len(claimed) > 0 {
			return e, false, err
		}
		if s.inbox.Loose().Has(e.ID) {
			s.Guard(func() error { return os.Chtimes(s.inbox.path(partsFolder, e.ID), time.Now(), time.Now()) }) // after a failure, its week goes on
		} else if s.TakesPart != nil && !s.TakesPart(e.ID, len(m.Envelope)) {
			return e, false, nil
		}
		folder, arrival = s.inbox.Loose().Folder(), func(client.Message) time.Time { return time.Now() }
	}
	s.unsure = true // also if another process has written the file
	if stat, err := os.Lstat(filepath.Join(folder, e.ID)); err == nil && stat.Mode().IsRegular() && stat.Size() == int64(len(m.Envelope)) {
		return e, false, nil
	}
	if !isPart && s.TakesMessage != nil && !s.TakesMessage(e, m) {
		return e, false, ErrDeclined
	}
	s.added[e.ID] = true
	s.used, s.hasNewParts = true, s.hasNewParts || isPart
	s.batch = append(s.batch, pending{folder, e.ID, m.ID, m.Envelope, arrival(m)})
	// Batches start small and double, so that a slow relay's first messages can be shown before its answer ends.
	if s.batch.isFull() || len(s.batch) > s.written {
		s.failed = s.Guard(s.writeBatch)
	}
	return e, true, s.failed
}

// Sync implements pickup.Store. Once it has failed, it always does. If only a write has failed, the error names the
// messages that are not saved, so that the others are acknowledged.
func (s *Store) Sync() error {
	if s.unsure && s.damaged == nil {
		if s.failed == nil {
			s.failed = s.Guard(s.writeBatch)
		}
		s.damaged = s.Guard(s.syncNames)
		s.unsure = false
		s.written = 0
	}
	switch {
	case s.damaged != nil:
		return cmp.Or(s.failed, s.damaged)
	case s.failed == nil:
		return nil
	}
	unsaved := pickup.UnsavedError{Err: s.failed}
	for _, p := range s.batch {
		unsaved.IDs = append(unsaved.IDs, p.relayID)
	}
	return &unsaved
}

func (s *Store) writeBatch() error {
	err := s.inbox.create()
	if err == nil && slices.ContainsFunc(s.batch, func(p pending) bool { return s.parts[p.id] }) {
		err = owned.MakeFolder(s.inbox.Loose().Folder())
	}
	if err == nil {
		s.written += len(s.batch)
		var rest batch
		rest, err = s.batch.write()
		s.batch = slices.Clone(rest) // frees the others
	}
	return err
}

// syncNames makes the names of the saved envelopes durable.
func (s *Store) syncNames() error {
	if len(s.parts) > 0 {
		if err := paths.SyncFolder(s.inbox.Loose().Folder()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return s.inbox.syncNames()
}

// begin prepares for the first message.
func (s *Store) begin() error {
	if s.added != nil {
		return nil
	}
	if err := s.inbox.CheckVersion(); err != nil {
		return err
	}
	removeAbandoned(s.inbox.path(newFolder), time.Now())
	s.added, s.parts = map[string]bool{}, map[string]bool{}
	return nil
}

// arrival returns the time for the file of m.
func (s *Store) arrival(m client.Message) time.Time {
	at := m.Received
	if at.Unix() <= 0 || at.After(time.Now().AddDate(1, 0, 0)) { // the relay does not say, or says nonsense
		at = time.Now()
	}
	behind := s.last.Sub(at)
	if behind >= 0 && behind < time.Millisecond {
		at = s.last.Add(time.Microsecond) // a relay counts milliseconds, and its order must stay
	}
	s.last = at
	return at
}

// idOf returns the name of an envelope. It ignores the id that a relay has chosen, which could be another message's.
func idOf(envelope string) string {
	hash, buffer := sha256.New(), make([]byte, min(len(envelope), 16<<10))
	for envelope != "" { // without a copy of it all
		n := copy(buffer, envelope)
		hash.Write(buffer[:n])
		envelope = envelope[n:]
	}
	return contentid.Of([sha256.Size]byte(hash.Sum(nil)))
}
