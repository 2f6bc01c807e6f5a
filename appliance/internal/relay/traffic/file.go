package traffic

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

// maxGaps is how many gaps are kept apart. The oldest are joined.
const maxGaps = 3

// saved is the content of the file.
type saved struct {
	status.History
	// Running is when the file was written, if the relay went on counting. A clean stop leaves it out.
	Running time.Time `json:"running,omitzero"`
}

// Open returns a Counter that continues the counts in the file at path. If it cannot read the
// file, it returns an error and a Counter that begins now. With an empty path it uses no file.
func Open(path string) (*Counter, error) {
	t := &Counter{path: path, start: time.Now(), inFile: -1}
	if path == "" {
		return t, nil
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return t, nil
	}
	var s saved
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err == nil && (len(s.Deposits) != len(s.Refusals) || len(s.Deposits) > week) {
		err = errors.New("the lists do not fit together")
	}
	if err != nil {
		return t, fmt.Errorf("reading %s: %w", path, err)
	}
	t.resume(s)
	return t, nil
}

// resume takes over the counts of the last run.
func (t *Counter) resume(s saved) {
	t.since, t.gaps = cmp.Or(s.Began, s.Since), s.Gaps
	for i := range s.Deposits {
		h := hourly{hourOf(s.Since) + int64(i), s.Deposits[i], s.Refusals[i]}
		t.hours[place(h.hour)] = h
	}
	if !s.Running.IsZero() {
		t.gaps = append(t.gaps, status.Gap{From: s.Running, To: t.start.UTC()})
	}
	for len(t.gaps) > maxGaps {
		t.gaps[1].From = t.gaps[0].From
		t.gaps = t.gaps[1:]
	}
}

// Begin marks the file of an earlier run, so that it does not claim a clean stop after a crash. Call it before Run.
func (t *Counter) Begin() {
	if !t.since.IsZero() {
		t.saveNews()
	}
}

// Run saves the counts after each hour in which they have changed, and when ctx ends. A crash loses the counts of an hour at
// most, and the next run reports a gap.
func (t *Counter) Run(ctx context.Context) error {
	if t.path == "" {
		return nil
	}
	tick := time.NewTicker(time.Hour)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return t.save(saved{History: t.History()})
		case <-tick.C:
			t.saveNews()
		}
	}
}

// saveNews saves the counts unless this run has saved the same.
func (t *Counter) saveNews() {
	h := t.History()
	events := h.TotalDeposits + h.TotalRefusals
	if events != t.inFile && t.save(saved{h, time.Now().UTC()}) == nil { // the disk may be full, and the next hour tries again
		t.inFile = events
	}
}

func (t *Counter) save(s saved) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(t.path, text, 0o600)
}
