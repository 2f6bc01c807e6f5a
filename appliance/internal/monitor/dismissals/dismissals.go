// Package dismissals keeps what the operator has dismissed with holdmail doctor, in memory and in a small file.
//
// It does not know what the keys mean.
package dismissals

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/storage/durable"
)

// maxBytes is the size limit of the file. It is above the limit of a request on the control socket.
const maxBytes = 256 << 10

// List has the dismissals of a relay. It is safe for concurrent use.
type List struct {
	path string

	mu      sync.Mutex           // guards the rest; held while the file is written
	all     map[string]time.Time // replaced, never changed
	unsaved bool
	writing hang.Latest[error]
}

// Open reads the file at path, which may be missing. With the path "", the list is in memory only. After an error, the
// list is empty and can be used.
func Open(path string) (*List, error) {
	l := &List{path: path}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	if err != nil {
		return l, err
	}
	defer f.Close()
	var all map[string]time.Time
	if err := json.NewDecoder(io.LimitReader(f, maxBytes)).Decode(&all); err != nil {
		return l, fmt.Errorf("reading %s: %w", path, err)
	}
	l.all = all
	return l, nil
}

// All returns the dismissals. The caller must not change them.
func (l *List) All() map[string]time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all
}

// Replace replaces all dismissals. They apply even if it returns an error, which means that they are not saved. It writes
// nothing if the file has them already.
func (l *List) Replace(all map[string]time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !maps.EqualFunc(all, l.all, time.Time.Equal) {
		l.all, l.unsaved = maps.Clone(all), true
	}
	if l.unsaved && l.path == "" {
		return errors.New("the relay has no data folder")
	}
	return l.save()
}

// End ends the dismissals of the checks with these keys, and keeps all others. An error means that this is not saved.
func (l *List) End(keys ...string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	rest := maps.Clone(l.all)
	maps.DeleteFunc(rest, func(key string, _ time.Time) bool { return slices.Contains(keys, key) })
	if len(rest) == len(l.all) {
		return nil
	}
	l.all, l.unsaved = rest, true
	return l.save()
}

// Save writes the dismissals if Replace could not.
func (l *List) Save() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.save()
}

// save needs the lock.
func (l *List) save() error {
	if !l.unsaved || l.path == "" {
		return nil
	}
	text, err := json.Marshal(l.all)
	if err != nil {
		return err
	}
	err, ended := l.writing.Call(hang.WriteLimit, func() error { return durable.ReplaceFile(l.path, text, 0o600) })
	if !ended {
		err = fmt.Errorf("writing %s: %w", l.path, os.ErrDeadlineExceeded)
	}
	l.unsaved = err != nil
	return err
}
