package outbox

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// ErrBusy means that another command is at work on a letter.
var ErrBusy = errors.New("another command is sending this message")

// Slot is the locked place of one letter, which may be empty.
type Slot struct {
	box       Outbox
	id        string
	lock      *os.File
	unpin     func()
	sum       uint32 // for state.Of, from the last Load or Save
	isChanged bool
}

// Lock returns the slot for an id, or ErrBusy. The lock ends with Unlock, or with the process.
func (o Outbox) Lock(id string) (*Slot, error) {
	unpin := o.pin()
	s, err := o.lock(id)
	if err != nil {
		unpin()
		return nil, err
	}
	s.unpin = unpin
	return s, nil
}

func (o Outbox) lock(id string) (*Slot, error) {
	if err := owned.MakeFolder(string(o)); err != nil {
		return nil, err
	}
	for {
		lock, err := owned.OpenFile(o.path(id+lockSuffix), os.O_RDWR)
		if err != nil {
			return nil, err
		}
		err = filelock.Try(lock, filelock.Exclusive)
		s := &Slot{box: o, id: id, lock: lock}
		if err == nil && s.inPlace() == nil {
			durable.RemoveUnfinished(string(o), id, id+stateSuffix) // what stays only takes room
			return s, nil
		}
		lock.Close()
		if errors.Is(err, filelock.ErrBusy) {
			return nil, ErrBusy
		}
		if err != nil {
			return nil, fmt.Errorf("locking %s: %w", lock.Name(), err)
		}
		// The last holder has removed the file between the open and the lock.
	}
}

// inPlace returns an error unless the locked file is still in the outbox, which "identity new --replace" may rename.
func (s *Slot) inPlace() error {
	locked, err := s.lock.Stat()
	named, namedErr := os.Stat(s.lock.Name())
	if err != nil || namedErr != nil || !os.SameFile(locked, named) {
		return fmt.Errorf("%s was moved meanwhile", s.box)
	}
	return nil
}

// Unlock ends the use of the slot. It removes the files that its letter no longer needs, and syncs the parts of one that waits.
func (s *Slot) Unlock() {
	if s.inPlace() == nil {
		l, err := s.box.Letter(s.id)
		for _, path := range s.box.leftovers(s.id, l, err) {
			durable.Remove(path) // Find tries again
		}
		if l.Unattended().State == Waiting {
			s.SyncParts() // its send may have been killed; after a failure, Part still finds any damage
		}
		durable.Remove(s.lock.Name()) // one that stays is used again
	}
	s.lock.Close()
	s.unpin()
}

// UnlockUntilNextTry is like Unlock. It leaves the lock file of a letter that is unchanged, so that a try in
// vain writes nothing to the disk. IsBusy removes that file.
func (s *Slot) UnlockUntilNextTry() {
	if _, err := os.Lstat(s.box.path(s.id)); s.isChanged || err != nil {
		s.Unlock()
		return
	}
	s.lock.Close()
	s.unpin()
}

// Load returns the letter as it counts without its send, and its envelope. The error is fs.ErrNotExist if the slot is empty.
func (s *Slot) Load() (Letter, []byte, error) {
	l, err := s.box.read(s.id)
	if err != nil {
		return Letter{}, nil, err
	}
	s.sum = l.sum
	saved, err := os.ReadFile(s.box.path(s.id))
	_, envelope, _ := bytes.Cut(saved, []byte("\n"))
	return l.Unattended(), envelope, err
}

// Save puts a letter into the slot. It is on the disk when Save returns nil.
func (s *Slot) Save(l Letter, envelope []byte) error {
	line, err := json.Marshal(l)
	if err != nil {
		return err
	}
	line = append(line, '\n')
	if len(line)+len(envelope) > maxFile {
		return errors.New("the message is larger than 64 MiB")
	}
	if err := s.replace(s.id, slices.Concat(line, envelope)); err != nil {
		return err
	}
	s.sum = crc32.ChecksumIEEE(line)
	return nil
}

// Update is like Save for the record and the progress of the letter that was last loaded or saved. It writes no envelope.
func (s *Slot) Update(l Letter) error {
	latest := state{Record: l.Record, Of: s.sum}
	if l.Upload != nil {
		latest.Progress = l.Upload.Progress
	}
	text, err := json.Marshal(latest)
	if err != nil {
		return err
	}
	return s.replace(s.id+stateSuffix, text)
}

func (s *Slot) replace(name string, content []byte) error {
	if err := s.inPlace(); err != nil {
		return err
	}
	s.isChanged = true
	return owned.ReplaceFile(s.box.path(name), content)
}

// Remove empties the slot. A power cut does not bring the letter back.
func (s *Slot) Remove() error {
	if err := s.inPlace(); err != nil {
		return err
	}
	if err := durable.Remove(s.box.path(s.id)); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return paths.SyncFolder(string(s.box))
}

// IsBusy reports whether a command holds the lock of a letter. It finds out by taking and releasing the lock, which also
// removes any leftovers.
func (o Outbox) IsBusy(id string) bool {
	if _, err := os.Lstat(o.path(id + lockSuffix)); errors.Is(err, fs.ErrNotExist) {
		return false // a new lock file would be a write to the disk
	}
	slot, err := o.Lock(id)
	if err == nil {
		slot.Unlock()
	}
	return errors.Is(err, ErrBusy)
}

// IsSending reports whether a letter's own send is at work on it, or whether any command uploads its parts.
func (o Outbox) IsSending(l Letter) bool {
	isUpload := l.State == Waiting && l.Upload != nil
	return (l.State == Started || isUpload) && o.IsBusy(l.ID)
}
