package inbox

import (
	"cmp"
	"context"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
)

// Store returns a store for one pickup.
func (in Inbox) Store(ctx context.Context) *Store {
	return &Store{inbox: in, lock: func() (*pickup.Folder, error) { return in.lock(ctx) }}
}

// Store is a pickup.Store that saves an envelope once, however many relays have a copy. It locks the folder only from
// a Save to the next Sync, so a pickup that waits for mail holds up no other.
type Store struct {
	inbox Inbox
	lock  func() (*pickup.Folder, error)

	folder *pickup.Folder // nil while it is not locked
	once   *pickup.Once   // of folder
	used   bool
}

// Used reports whether Save was called.
func (s *Store) Used() bool { return s.used }

// Save implements pickup.Store.
func (s *Store) Save(m client.Message) error {
	s.used = true
	if s.folder == nil {
		folder, err := s.lock()
		if err != nil {
			return err
		}
		history, err := folder.History()
		if err != nil {
			return cmp.Or(err, folder.Close())
		}
		s.folder, s.once = folder, pickup.NewOnce(&dated{Folder: folder, inbox: s.inbox}, history)
	}
	return s.once.Save(m)
}

// Sync implements pickup.Store.
func (s *Store) Sync() error {
	if s.folder == nil {
		return nil
	}
	err := cmp.Or(s.once.Sync(), s.folder.Close())
	s.folder, s.once = nil, nil
	return err
}

// dated is a folder that gives each file the time at which its message arrived at the relay.
type dated struct {
	*pickup.Folder
	inbox Inbox
	last  time.Time // of the last file
}

// Save implements pickup.Store.
func (d *dated) Save(m client.Message) error {
	if err := d.Folder.Save(m); err != nil {
		return err
	}
	at := m.Received
	if at.Unix() <= 0 || at.After(time.Now().AddDate(1, 0, 0)) { // the relay does not say, or says nonsense
		at = time.Now()
	}
	if behind := d.last.Sub(at); behind >= 0 && behind < time.Millisecond {
		at = d.last.Add(time.Microsecond) // a relay counts milliseconds, and its order must stay
	}
	d.last = at
	os.Chtimes(d.inbox.path(newFolder, m.ID), at, at) // if that fails, the file has the time at which it was saved
	return nil
}
