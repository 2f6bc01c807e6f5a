package journal_test

import (
	"encoding/binary"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const day = 24 * time.Hour

func (f *fixture) wantForgotten(here, there, want time.Time) {
	f.Helper()
	if got := f.Forgotten(here, there); !got.Equal(want) {
		f.Errorf("Forgotten(%v, %v) = %v, want %v", here, there, got, want)
	}
}

// useWithRelease does what the releases do to a ledger: it removes the entries that are expired at now, without
// a record, and adds ids that came at some times.
func (f *fixture) useWithRelease(now time.Time, came ...time.Time) {
	f.Helper()
	check(f, f.Close())
	db, err := bbolt.Open(f.path, 0o600, nil)
	check(f, err)
	check(f, db.Update(func(tx *bbolt.Tx) error {
		entries := tx.Bucket([]byte("entries"))
		var expired []string
		check(f, entries.ForEach(func(key, value []byte) error {
			if int64(binary.BigEndian.Uint64(value)) <= now.UnixMilli() {
				expired = append(expired, string(key))
			}
			return nil
		}))
		for _, key := range expired {
			check(f, entries.Delete([]byte(key)))
		}
		for _, at := range came {
			check(f, entries.Put([]byte("i"+at.String()), binary.BigEndian.AppendUint64(nil, uint64(at.Add(journal.Keep).UnixMilli()))))
		}
		return nil
	}))
	check(f, db.Close())
	f.open()
}

func TestLedgerRemembersADayLongerThanTheMaximumAge(t *testing.T) {
	for maxAge, keep := range map[time.Duration]time.Duration{time.Hour: 8 * day, 30 * day: 31 * day, 36500 * day: 36501 * day} {
		f := newFixture(t)
		f.limits.MaxAge = maxAge
		f.restart()
		f.save("a", journal.Accepted)
		end := start().Add(keep)
		check(t, f.Expire(end.Add(-time.Millisecond)))
		if !f.seen("a") || !f.had("a", target(0)) {
			t.Errorf("with %v, the ledger forgets before %v", maxAge, keep)
		}
		f.wantForgotten(end, end, time.UnixMilli(0))
		check(t, f.Expire(end))
		f.restart()
		if f.seen("a") || f.Usage().LedgerBytes != 0 {
			t.Errorf("with %v, the ledger has %d bytes after %v", maxAge, f.Usage().LedgerBytes, keep)
		}
		f.wantForgotten(end, end, start())
	}
}

func TestWhatAReleaseMayHaveForgotten(t *testing.T) {
	now := start().Add(20 * day)
	for _, tt := range []struct {
		name string
		came []time.Time
		want time.Time
	}{
		{"it has forgotten everything", nil, now.Add(-8 * day)},
		{"it has recent entries", []time.Time{now.Add(-day)}, now.Add(-8 * day)},
		{"it has not run for ten days", []time.Time{now.Add(-11 * day), now.Add(-10 * day)}, now.Add(-11 * day)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFixture(t)
			f.save("a", journal.Accepted)
			f.useWithRelease(start().Add(10*day), tt.came...)
			f.wantForgotten(now, now, tt.want)
			f.restart()
			f.wantForgotten(now.Add(20*day), now.Add(20*day), tt.want)
		})
	}
}

func TestWrongClockAtAnUpgradeLeavesNoTrace(t *testing.T) {
	now, unset := start(), time.Unix(0, 0)
	for name, clocks := range map[string][2]time.Time{
		"ahead here": {now.AddDate(30, 0, 0), now}, "ahead there": {now, now.AddDate(30, 0, 0)}, "both ahead": {now.Add(day), now.Add(day)},
		"behind here": {now.Add(-20 * day), now}, "behind there": {now, now.Add(-20 * day)}, "both unset": {unset, unset},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.useWithRelease(now)
			if got := f.Forgotten(clocks[0], clocks[1]); got.After(clocks[0]) {
				t.Errorf("Forgotten = %v, want no time after %v", got, clocks[0])
			}
			f.restart()
			f.wantForgotten(now, now, now.Add(-8*day))
			f.wantForgotten(now.Add(20*day), now.Add(20*day), now.Add(-8*day))
		})
	}
}

func TestForgottenEntryOfAReleaseIsRecorded(t *testing.T) {
	f := newFixture(t)
	f.useWithRelease(start(), start().Add(-day), start())
	now := start().Add(8 * day)
	check(t, f.Expire(now))
	f.wantForgotten(now, now, start())
}

// A release has kept the id of an unverified request for an hour. A replay with the right secret makes it a real one.
func TestRequestOfAReleaseThatIsVerifiedLaterIsRecorded(t *testing.T) {
	f, written := newFixture(t), start().Add(time.Hour-journal.Keep)
	f.useWithRelease(start(), written)
	f.save(written.String(), journal.Accepted)
	now := start().Add(8 * day)
	check(t, f.Expire(now))
	f.wantForgotten(now, now, start())
}

func TestRecordInTheFutureIsReplaced(t *testing.T) {
	f := newFixture(t)
	wrong, e := start().AddDate(30, 0, 0), delivery("a", journal.Accepted)
	e.Received = wrong
	check(t, f.Save(wrong, &e))
	check(t, f.Expire(wrong.Add(8*day)))
	f.wantForgotten(start(), wrong.Add(8*day), wrong) // only the clock here is behind
	f.wantForgotten(start(), start(), start().Add(-8*day))

	f.save("b", journal.Accepted)
	now := start().Add(20 * day)
	check(t, f.Expire(now))
	f.wantForgotten(now, now, start())
}
