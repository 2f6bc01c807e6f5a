package paths

import (
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"
)

// timeStep is the coarsest step in which file systems record the time of a change.
const timeStep = 2 * time.Second

// Watch tells whether files or folders must be read again. A folder changes with its names, and not with the content of
// its files. The zero value is ready for use. It is not safe for concurrent use.
type Watch struct {
	versions []version
	since    time.Time // is when the versions were first seen
	// isSettled means that the caller has read after the time step of the last change was over.
	isSettled bool
}

// version is the state of one path.
type version struct {
	path    string
	file    fs.FileInfo // is nil if the path cannot be reached
	failure string      // says why
	names   []string    // is nil unless the path is a folder with an unreliable time
}

// Changed reports whether the paths may have changed since the last call. Call it before each read of them. A second change
// can get the same time as the first, so the result stays true until a call comes two seconds after a change was seen.
func (w *Watch) Changed(paths ...string) bool {
	versions := make([]version, len(paths))
	began := time.Now()
	for i, path := range paths {
		versions[i] = versionOf(path)
	}
	switch {
	case w.since.IsZero() || !slices.EqualFunc(versions, w.versions, version.equal):
		*w = Watch{versions: versions, since: time.Now()}
	case w.isSettled:
		return false
	default:
		w.isSettled = began.Sub(w.since) >= timeStep
	}
	return true
}

// Reset makes the next call of Changed report true, as after a read that has failed.
func (w *Watch) Reset() { *w = Watch{} }

func versionOf(path string) version {
	file, err := os.Stat(path)
	if err != nil {
		return version{path: path, failure: err.Error()}
	}
	os.SameFile(file, file) // Windows reads the id of a file at its first comparison
	v := version{path: path, file: file}
	if file.IsDir() && !hasFolderTimes(path) {
		entries, _ := os.ReadDir(path) // the caller's own read reports the error
		for _, e := range entries {
			v.names = append(v.names, e.Name())
		}
	}
	return v
}

func (v version) equal(other version) bool {
	a, b := v.file, other.file
	if v.path != other.path || a == nil || b == nil {
		return v.path == other.path && v.failure == other.failure
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.Mode() == b.Mode() && a.ModTime().Equal(b.ModTime()) &&
		changeTime(a).Equal(changeTime(b)) && slices.Equal(v.names, other.names)
}

// Cache keeps what was read from files until they change. The zero value is ready, and safe for concurrent use.
type Cache[T any] struct {
	mu    sync.Mutex // guards the rest
	watch Watch
	value T
}

// Get returns the result of read, which it calls if the paths may have changed or the last call has failed. The caller must
// not change the result.
func (c *Cache[T]) Get(read func() (T, error), paths ...string) (_ T, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.watch.Changed(paths...) {
		c.value, err = read()
	}
	if err != nil {
		c.watch.Reset()
	}
	return c.value, err
}
