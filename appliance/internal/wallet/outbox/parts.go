package outbox

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"iter"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
)

var (
	// ErrCancelled means that a command has stopped a letter, and is about to remove it.
	ErrCancelled = errors.New("the message has been cancelled")
	// ErrNoParts means that the file with the parts of a letter is gone for another reason.
	ErrNoParts = errors.New("its files are no longer in the outbox")
	// ErrDamagedPart means that a part is not what was saved.
	ErrDamagedPart = errors.New("its files are damaged in the outbox")
)

// Upload describes the parts of a letter, and how far each relay has got them.
type Upload struct {
	Bytes    int64    `json:"bytes"` // of the text and the files
	Parts    []Part   `json:"parts"`
	Progress Progress `json:"progress,omitzero"`
	// IsRaw means that only a reader that takes raw parts can open these.
	IsRaw bool `json:"raw,omitzero"`
	// Start is where the first part begins in the file. Only release 13 has written parts after others.
	Start int64 `json:"start,omitzero"`
}

// Part describes the envelope of a part.
type Part struct {
	Digest []byte `json:"sha256"`
	Size   int64  `json:"size"`
	// Checksum shows damage faster than Digest, above all on a board without instructions for SHA-256. It is 0 if it is unknown.
	Checksum uint32 `json:"crc32,omitzero"`
}

func (p Part) matches(envelope []byte) bool {
	if p.Checksum != 0 {
		return crc32.ChecksumIEEE(envelope) == p.Checksum
	}
	sum := sha256.Sum256(envelope)
	return bytes.Equal(sum[:], p.Digest)
}

// Progress has an entry for each endpoint that has confirmed parts.
type Progress map[string]Confirmed

// Confirmed says how many parts a relay has, counted from the first.
type Confirmed struct {
	Parts int       `json:"parts"`
	Since time.Time `json:"since"` // when it confirmed the first
	// Receipt has the relay's newest receipts, joined by commas. With them it can tell that it has lost one of these parts. It
	// is "" at an older relay.
	Receipt string `json:"receipt,omitzero"`
}

// Size returns the size of all parts, in bytes. It is 0 for a nil Upload.
func (u *Upload) Size() int64 {
	if u == nil {
		return 0
	}
	return u.offset(len(u.Parts))
}

// HasBegun reports whether a relay has confirmed a part. It is false for a nil Upload.
func (u *Upload) HasBegun() bool { return u != nil && len(u.Progress) > 0 }

func (u *Upload) offset(part int) (sum int64) {
	for _, p := range u.Parts[:part] {
		sum += p.Size
	}
	return sum
}

// BytesIn returns the share of Bytes that so many parts stand for.
func (u *Upload) BytesIn(parts int) int64 { return u.Bytes * u.offset(parts) / u.Size() }

// Uploaded returns the share of Bytes that one relay has at most.
func (u *Upload) Uploaded() int64 {
	most := 0
	for _, c := range u.Progress {
		most = max(most, c.Parts)
	}
	return u.BytesIn(most)
}

func (u *Upload) isValid() bool {
	for _, c := range u.Progress {
		if c.Parts < 0 || c.Parts > len(u.Parts) {
			return false
		}
	}
	return len(u.Parts) > 0 && u.Start >= 0 && !slices.ContainsFunc(u.Parts, func(p Part) bool { return p.Size <= 0 || p.Size > maxFile })
}

// SaveParts writes the parts of an upload, holds two in memory at a time, and adds each to u.Parts. It does not sync them,
// so that a quick upload writes nothing. They are removed after an error, and by Unlock unless a letter with them was saved.
func (s *Slot) SaveParts(u *Upload, envelopes iter.Seq2[[]byte, error]) (err error) {
	if err := s.inPlace(); err != nil {
		return err
	}
	f, err := owned.OpenFile(s.box.path(s.id+partsSuffix), os.O_WRONLY|os.O_TRUNC)
	if err != nil {
		return err
	}
	s.isChanged = true
	defer func() {
		if err = cmp.Or(err, f.Close()); err != nil {
			s.box.removeParts(s.id) // Unlock tries again
		}
	}()
	var hashing sync.WaitGroup // the digest takes as long as the rest, so another core makes it
	defer hashing.Wait()
	var last []byte
	for envelope, err := range envelopes {
		if err != nil {
			return err
		}
		hashing.Wait()
		last = append(last[:0], envelope...)
		hashing.Go(func() {
			sum := sha256.Sum256(last)
			u.Parts = append(u.Parts, Part{sum[:], int64(len(last)), crc32.ChecksumIEEE(last)})
		})
		if _, err := f.Write(envelope); err != nil {
			return err
		}
	}
	return nil
}

// SyncParts puts any parts on the disk. Until then a power cut can damage them.
func (s *Slot) SyncParts() error {
	f, err := durable.OpenFile(s.box.path(s.id+partsSuffix), os.O_WRONLY, 0) // Windows syncs only a file that is open for writing
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return cmp.Or(f.Sync(), f.Close())
}

// HasDamagedPart reads all parts of an upload, and reports whether one is not what was saved.
func (s *Slot) HasDamagedPart(u *Upload) bool {
	for i := range u.Parts {
		if _, err := s.Part(u, i); errors.Is(err, ErrDamagedPart) {
			return true
		}
	}
	return false
}

// Part returns the envelope of a part, counted from 0. The error may be ErrDamagedPart, or that of CheckParts. The file is open
// only during the call, so that it can be removed on every system.
func (s *Slot) Part(u *Upload, i int) ([]byte, error) {
	f, err := durable.OpenFile(s.box.path(s.id+partsSuffix), os.O_RDONLY, 0)
	if err != nil {
		return nil, cmp.Or(s.CheckParts(), err)
	}
	defer f.Close()
	envelope := make([]byte, u.Parts[i].Size)
	if _, err := f.ReadAt(envelope, u.Start+u.offset(i)); err != nil && err != io.EOF {
		return nil, fmt.Errorf("its files cannot be read in the outbox: %w", err)
	}
	if !u.Parts[i].matches(envelope) {
		return nil, ErrDamagedPart
	}
	return envelope, nil
}

// CheckParts returns ErrCancelled if the letter is stopped, ErrNoParts if its parts are gone, and another error if the whole outbox is.
func (s *Slot) CheckParts() error {
	switch _, err := os.Lstat(s.box.path(s.id + partsSuffix)); { // Stop sets its mark before it removes them
	case s.IsStopped():
		return ErrCancelled
	case !errors.Is(err, fs.ErrNotExist):
		return nil
	}
	return cmp.Or(s.inPlace(), ErrNoParts)
}

// IsStopped reports whether a command waits to cancel the letter, which must then not be posted. It is false for a nil Slot.
func (s *Slot) IsStopped() bool { return s != nil && s.box.IsBusy(s.id+stopSuffix) }

// Stop marks a letter as stopped until end is called, and removes its parts. It does not need the letter's lock.
func (o Outbox) Stop(id string) (end func()) {
	mark, err := o.Lock(id + stopSuffix)
	o.removeParts(id) // after a failure, the caller waits for the end of the upload
	if err != nil {
		mark, err = o.Lock(id + stopSuffix) // the disk was full, or IsStopped had the lock
	}
	if err != nil {
		return func() {}
	}
	return mark.Unlock
}

func (o Outbox) removeParts(id string) error { return durable.Remove(o.path(id + partsSuffix)) }
