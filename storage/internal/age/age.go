// Package age measures the age of a store: the time for which its machine has run since it was created.
// The engines expire mail by this age, so no wall clock can expire it.
//
// It stores nothing. An engine keeps the result of Clock.Save with its data.
package age

import (
	"encoding/binary"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Clock measures the age of one store. It is safe for concurrent use.
//
// The age follows the time since boot, also over several processes. The time between two boots is not counted: only a
// wall clock could tell it, and a time server can be wrong too. Mail lives longer by that time, never shorter.
type Clock struct {
	clock storage.Clock

	mu      sync.Mutex // guards the fields below
	counted time.Duration
	at      time.Duration // the clock's Elapsed when counted was updated
	anchor  anchor        // the newest moment at which the wall clock was synchronised
	exact   bool          // the anchor is from this process, so the time since then is known
}

// maxOff is how long a board may have been off. A clock that is further ahead is wrong.
const maxOff = 2 * 365 * 24 * time.Hour

// anchor ties a synchronised wall-clock time to an age.
type anchor struct {
	wall time.Time // zero if the wall clock was never synchronised
	age  time.Duration
}

// Restore returns a clock that continues from what Save returned last, or begins at
// zero if saved is empty. known is false if that was in another boot, so that some time is not counted.
func Restore(clock storage.Clock, saved []byte) (a *Clock, known bool, err error) {
	a = &Clock{clock: clock, at: clock.Elapsed()}
	if len(saved) == 0 {
		return a, true, nil
	}
	if len(saved) < 32 {
		return nil, false, fmt.Errorf("a clock record of %d bytes: %w", len(saved), storage.ErrDamaged)
	}
	a.counted = millis(saved)
	if wall := int64(binary.BigEndian.Uint64(saved[16:])); wall != 0 {
		a.anchor = anchor{time.UnixMilli(wall), millis(saved[24:])}
	}
	if !SameBoot(clock, saved) {
		return a, false, nil
	}
	a.counted += max(a.at-millis(saved[8:]), 0)
	return a, true, nil
}

func millis(b []byte) time.Duration {
	return time.Duration(binary.BigEndian.Uint64(b)) * time.Millisecond
}

// count adds the time that has passed since the last call. It reports whether the wall
// clock is synchronised. The caller holds mu or is the only user.
func (a *Clock) count() (synced bool) {
	a.advance()
	synced = a.clock.Synced()
	if !synced {
		return false
	}
	a.anchor = anchor{a.clock.Now(), a.counted}
	a.exact = true
	return true
}

// advance adds the time that has passed in this boot.
func (a *Clock) advance() {
	elapsed := a.clock.Elapsed()
	a.counted += elapsed - a.at
	a.at = elapsed
}

// Now returns the store's age and the best known wall-clock time. After the wall clock was
// synchronised once, steps of a clock that is not synchronised do not change that time. After
// a restart, it is at least what the anchor and the age imply, and at most maxOff later.
func (a *Clock) Now() (age time.Duration, wall time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	wall = a.clock.Now()
	if !a.count() && !a.anchor.wall.IsZero() {
		if floor := a.anchor.wall.Add(a.counted - a.anchor.age); a.exact || wall.Before(floor) || wall.Sub(floor) > maxOff {
			wall = floor
		}
	}
	return a.counted, wall
}

// Age returns the store's age. It is cheaper than Now, because it does not ask whether the wall clock is synchronised.
func (a *Clock) Age() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.counted + a.clock.Elapsed() - a.at
}

// Save returns what Restore needs after a restart, as of the last call of Now, Raise or Set.
func (a *Clock) Save() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	var wall int64
	if !a.anchor.wall.IsZero() {
		wall = a.anchor.wall.UnixMilli()
	}
	b := make([]byte, 0, 32+36)
	for _, v := range []int64{a.counted.Milliseconds(), a.at.Milliseconds(), wall, a.anchor.age.Milliseconds()} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return append(b, a.clock.Boot()...)
}

// Raise makes the age at least d, which another process has measured.
func (a *Clock) Raise(d time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance()
	a.move(max(d, a.counted))
}

// Set makes the age d, which may be lower.
func (a *Clock) Set(d time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance()
	a.move(d)
}

// move changes the age, but not a wall-clock time that is exact. The caller holds mu.
func (a *Clock) move(to time.Duration) {
	if a.exact {
		a.anchor.age += to - a.counted
	}
	a.counted = to
}

// SameBoot reports whether Save returned saved in this boot, so that Restore continues it exactly.
func SameBoot(clock storage.Clock, saved []byte) bool {
	if len(saved) < 32 {
		return false
	}
	boot, _, _ := strings.Cut(string(saved[32:]), "\n") // a stored record may have a note after the name of its boot
	return boot != "" && boot == clock.Boot() && clock.Elapsed() >= millis(saved[8:])
}

// WallTime returns the wall-clock time at which Save returned saved. It is zero if the wall clock was
// never synchronised.
func WallTime(saved []byte) time.Time {
	if len(saved) < 32 || binary.BigEndian.Uint64(saved[16:]) == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(saved[16:]))).Add(millis(saved) - millis(saved[24:]))
}
