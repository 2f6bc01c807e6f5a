package hookqueue

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// ErrClock means that the relay cannot date deliveries: its clock was never set, and the home computer has not told it
// the time.
var ErrClock = errors.New("the clock of the relay is not set yet")

const (
	// maxBehind is how far the date of a delivery may be before the last poll. It is well within the time that the home
	// computer remembers, and more than two usable clocks differ.
	maxBehind = 24 * time.Hour
	// saveEvery is how much the time of a poll must differ from the last one that was saved, to be saved too.
	saveEvery = time.Hour
)

// earliest is long before the first release. A board without a clock chip starts in 1970.
func earliest() time.Time { return time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) }

// homeClock has the time of the last poll, by the clock of the home computer. That computer takes a delivery from the
// future, but must refuse one from a time that it has forgotten, as a possible replay. So if the two clocks disagree, the
// later one dates the delivery. It is safe for concurrent use.
type homeClock struct {
	rows storage.Rows // nil if the time is not saved
	key  string

	mu            sync.Mutex // guards the rest
	loaded        bool
	polled, saved time.Time
}

func newHomeClock(rows storage.Rows, topic string) *homeClock {
	return &homeClock{rows: rows, key: table.Local + "polled/" + topic, loaded: rows == nil}
}

// date returns the date of a delivery that arrives when the relay's clock shows now.
func (c *homeClock) date(ctx context.Context, now time.Time) (time.Time, error) {
	if polled := c.last(ctx); now.Before(polled.Add(-maxBehind)) {
		now = polled
	}
	if now.Before(earliest()) {
		return now, ErrClock
	}
	return now, nil
}

// last returns the time of the last poll, or the zero time.
func (c *homeClock) last(ctx context.Context) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.loaded {
		text, err := c.rows.Get(ctx, c.key)
		c.loaded = err == nil || errors.Is(err, storage.ErrDamaged)
		_ = json.Unmarshal(text, &c.saved) // stays zero without a row
		c.polled = c.saved
	}
	return c.polled
}

// set notes the time of a poll.
func (c *homeClock) set(ctx context.Context, polled time.Time) {
	polled = polled.UTC().Truncate(time.Second)
	c.last(ctx)
	c.mu.Lock()
	due := c.rows != nil && polled.Sub(c.saved).Abs() >= saveEvery
	c.polled = polled
	c.loaded = true
	if due {
		c.saved = polled
	}
	c.mu.Unlock()
	if due {
		row := storage.Row{Key: c.key, Value: strconv.AppendQuote(nil, polled.Format(time.RFC3339))}
		_ = c.rows.Change(ctx, storage.RowChange{Set: []storage.Row{row}}) // a poll must work on a full disk too
	}
}
