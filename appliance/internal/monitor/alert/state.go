package alert

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// reserved is the least size of the state file. Spaces fill it, so that it has room when the disk is full.
	reserved     = 16 << 10
	maxStateFile = 1 << 20
)

// state is what has been posted to a URL.
type state struct {
	URL     string    `json:"url"` // a short hash: another URL has been told nothing
	Records []*record `json:"problems"`

	file    string
	saved   []byte // what the file has
	failing bool   // the last write has failed
	writing *hang.Latest[error]
	log     *slog.Logger
}

// openState reads the state file, or creates it. A damaged file counts as empty, which at worst repeats alerts.
func openState(file, url string, log *slog.Logger) state {
	s := state{URL: problemkind.Hash(url)[:6], file: file, writing: new(hang.Latest[error]), log: log}
	if file == "" {
		return s
	}
	_ = durable.RemoveUnfinished(filepath.Dir(file), filepath.Base(file)) // they only take space
	old, err := readState(file)
	switch {
	case err == nil && old.URL == s.URL:
		s.Records = old.Records
		s.saved = s.encode()
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		log.Warn("alerts may be repeated: their state cannot be read", "file", file, "cause", err)
	}
	s.save()
	return s
}

func readState(file string) (s state, err error) {
	f, err := os.Open(file)
	if err != nil {
		return s, err
	}
	defer f.Close()
	err = json.NewDecoder(io.LimitReader(f, maxStateFile)).Decode(&s)
	s.Records = slices.DeleteFunc(s.Records, func(r *record) bool { return r == nil })
	for _, r := range s.Records {
		if r.Kind == "" {
			r.Kind = problemkind.OfReleased(r.Key, r.Title)
		}
	}
	s.upgradeFullRedis()
	return s, err
}

// upgradeFullRedis moves the open alert about Redis at maxmemory, which release 6 recorded as a store that fails, to the
// key of a full store. It would otherwise be resolved, and posted again.
func (s *state) upgradeFullRedis() {
	i := slices.IndexFunc(s.Records, func(r *record) bool {
		return r.Kind == problemkind.StoreFails && r.open() && strings.Contains(r.Title, problemkind.ReleasedMemoryFull)
	})
	if i < 0 {
		return
	}
	full, key := s.Records[i], problemkind.Hash(problemkind.StoreFull.Key())
	s.Records = slices.DeleteFunc(s.Records, func(r *record) bool { return r.Key == key })
	full.Kind, full.Key = problemkind.StoreFull, key
}

// inherit moves the records of another state file for the same URL here.
func (s *state) inherit(file string) {
	other, err := readState(file)
	if err != nil || other.URL != s.URL {
		return
	}
	for _, r := range other.Records {
		s.Records = slices.DeleteFunc(s.Records, func(own *record) bool { return own.Key == r.Key })
		s.Records = append(s.Records, r)
	}
	s.save()
	if !s.failing {
		_ = os.Remove(file) // at worst, the ends of its problems are posted again
	}
}

// encode leaves out the problems of which nothing was posted.
func (s *state) encode() []byte {
	posted := slices.DeleteFunc(append([]*record{}, s.Records...), func(r *record) bool { return r.Told.IsZero() && r.Ended.IsZero() })
	text, _ := json.Marshal(state{URL: s.URL, Records: posted}) // fails only after the year 9999
	return text
}

// save writes the file if the state differs from it. After a failure, the next call tries again.
func (s *state) save() {
	text := s.encode()
	if s.file == "" || bytes.Equal(text, s.saved) && !s.failing {
		return
	}
	padded := append(slices.Clone(text), bytes.Repeat([]byte{' '}, max(reserved-len(text), 0))...)
	err := s.write(padded)
	if err == nil {
		s.saved = text
		s.failing = false
		return
	}
	if !s.failing {
		s.log.Warn("alerts may be repeated after a restart: their state cannot be saved", "cause", err)
	}
	s.failing = true
}

// write replaces the file. Alerts are needed most when the disk hangs, so it does not wait for ever.
func (s *state) write(text []byte) error {
	file := s.file
	failure, ended := s.writing.Call(hang.WriteLimit, func() error {
		err := durable.ReplaceFile(file, text, 0o600)
		if err != nil && overwrite(file, text) == nil {
			return nil
		}
		return err
	})
	if !ended {
		return storage.ErrNotAnswering
	}
	return failure
}

// overwrite writes into the blocks that a file has already. readState ignores what remains of a longer text.
func overwrite(file string, text []byte) error {
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if _, err = f.Write(text); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
