package journal

import (
	"math/rand/v2"
	"sync"
	"time"
)

// runs has the tries that are under way in this process.
type runs struct {
	mu     sync.Mutex // guards the rest
	began  map[run]time.Time
	random uint64
}

type run struct{ id, to string }

// SetRunning records, in memory only, when the running try of delivery id at a target began. The zero time clears it.
func (j *Journal) SetRunning(id, to string, since time.Time) {
	j.runs.mu.Lock()
	defer j.runs.mu.Unlock()
	if since.IsZero() {
		delete(j.runs.began, run{id, to})
		return
	}
	if j.runs.began == nil {
		j.runs.began = map[run]time.Time{}
	}
	j.runs.began[run{id, to}] = since
}

func (r *runs) since(id, to string) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.began[run{id, to}]
}

// opening returns a number that differs each time that the journal is opened.
func (r *runs) opening() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.random == 0 {
		r.random = rand.Uint64() | 1
	}
	return r.random
}
