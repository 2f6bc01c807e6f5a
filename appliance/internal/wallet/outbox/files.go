package outbox

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// The suffixes of the files beside a letter.
const (
	stateSuffix = ".state"
	partsSuffix = ".parts"
	lockSuffix  = ".lock"
	// followedSuffix makes the name of the mark of a followed letter. The mark is a file of its own, because an upload may
	// hold the letter's lock for hours, and because a full disk still takes an empty file.
	followedSuffix = ".followed"
	// stopSuffix makes the name of the lock that Stop holds.
	stopSuffix = ".stop"
)

// Outbox is the path of a folder with letters. Several processes may use it at the same time.
type Outbox string

// In returns the Outbox in the folder with the mail of an identity.
func In(mail string) Outbox { return Outbox(filepath.Join(mail, "outbox")) }

// state is the content of the file with stateSuffix. It replaces the record in the letter's own file.
type state struct {
	Record
	Progress Progress `json:"progress,omitzero"`
	// Of is the CRC-32 of the first line of the letter's file. Once that is replaced, this state no longer counts.
	Of uint32 `json:"of"`
}

// stored is a letter as its files have it.
type stored struct {
	Letter
	sum   uint32 // for state.Of
	isOld bool   // it has yet to be converted; one that is Sent never is
}

// IDs returns the ids of the letters, and of those that a killed command has not finished saving or removing.
func (o Outbox) IDs() (ids []string, err error) {
	files, err := os.ReadDir(string(o))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		id, _, _ := strings.Cut(f.Name(), ".")
		if _, err := uuid.Parse(id); err == nil || IsOldID(id) {
			ids = append(ids, id)
		}
	}
	return slices.Compact(ids), err
}

// Letter returns a letter without its envelope, and takes no lock. The error is fs.ErrNotExist if there is none.
func (o Outbox) Letter(id string) (Letter, error) {
	s, err := o.read(id)
	return s.Letter, err
}

// Find is like Letter. Unless a command holds the lock, it also converts a letter in the old form, and removes what a
// killed command has left.
func (o Outbox) Find(id string) (Letter, error) {
	s, err := o.read(id)
	if s.isOld || errors.Is(err, fs.ErrNotExist) || len(o.leftovers(id, s.Letter, err)) > 0 {
		if slot, err := o.Lock(id); err == nil {
			slot.convert()
			slot.Unlock()
		}
	}
	return s.Letter, err
}

func (o Outbox) read(id string) (stored, error) {
	f, err := durable.OpenFile(o.path(id), os.O_RDONLY, 0)
	if err != nil {
		return stored{}, err
	}
	defer f.Close()
	stat, err := f.Stat()
	if err != nil {
		return stored{}, err
	}
	if stat.Size() > maxFile {
		return stored{}, fmt.Errorf("%s is too large for a letter: it has %d bytes, and the limit is 64 MiB", f.Name(), stat.Size())
	}
	line, err := bufio.NewReader(f).ReadBytes('\n')
	s := stored{ID: id, Size: stat.Size() - int64(len(line)), sum: crc32.ChecksumIEEE(line)}
	if err := cmp.Or(err, json.Unmarshal(line, &s.Letter), o.readState(&s)); err != nil {
		return stored{}, fmt.Errorf("%s is damaged: %w", f.Name(), err)
	}
	if s.Since.IsZero() {
		s.Record, s.isOld = recordOfOld(s.Letter, line, stat.ModTime()), s.State != Sent
	}
	if !s.isWhole() {
		return stored{}, fmt.Errorf("%s is damaged, or from a later release", f.Name())
	}
	s.Size += s.Upload.Size()
	return s, nil
}

// readState gives a letter its latest record.
func (o Outbox) readState(s *stored) error {
	f, err := durable.OpenFile(o.path(s.ID+stateSuffix), os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	var latest state
	if err := json.NewDecoder(io.LimitReader(f, maxFile)).Decode(&latest); err != nil || latest.Of != s.sum {
		return err
	}
	if s.Record = latest.Record; s.Upload != nil {
		s.Upload.Progress = latest.Progress
	}
	return nil
}

func (s stored) isWhole() bool {
	switch {
	case s.To == "", s.Upload != nil && !s.Upload.isValid():
		return false
	case s.IsOpen() || s.State == Held:
		return s.Size > 0
	}
	return s.State == Sent || s.State == GivenUp
}

// leftovers returns the files that a letter no longer needs, given the results of reading it. One that cannot be read keeps
// its files, because that may pass.
func (o Outbox) leftovers(id string, l Letter, err error) (files []string) {
	switch {
	case errors.Is(err, fs.ErrNotExist) || l.State == Sent:
		files = []string{o.path(id + partsSuffix), o.path(id + stateSuffix), o.path(id + followedSuffix), o.path(id + stopSuffix + lockSuffix)}
	case err == nil && l.Upload == nil:
		files = []string{o.path(id + partsSuffix)}
	}
	return slices.DeleteFunc(files, func(path string) bool { return !paths.Exists(path) })
}

// MarkFollowed records that a newer letter to the same recipient has followed this one. It takes no lock.
func (o Outbox) MarkFollowed(id string) error {
	f, err := owned.OpenFile(o.path(id+followedSuffix), os.O_WRONLY)
	if err != nil {
		return err
	}
	return f.Close()
}

// IsFollowed reports whether a letter has the mark of MarkFollowed.
func (o Outbox) IsFollowed(id string) bool { return paths.Exists(o.path(id + followedSuffix)) }

// UnmarkFollowed removes any mark of MarkFollowed. One that stays only makes a repeat count as a new letter.
func (o Outbox) UnmarkFollowed(id string) { durable.Remove(o.path(id + followedSuffix)) }

// Files returns the paths of the files that change with a letter.
func (o Outbox) Files(id string) []string { return []string{o.path(id), o.path(id + stateSuffix)} }

func (o Outbox) path(name string) string { return filepath.Join(string(o), name) }
