package mailbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// numberingStore gives each message the next number as its id, and records the mailboxes.
type numberingStore struct {
	stored []string
	delay  time.Duration
	err    error
}

func (s *numberingStore) store(_ context.Context, all []copies) (ids []string, err error) {
	time.Sleep(s.delay)
	if s.err != nil {
		return nil, s.err
	}
	for _, c := range all {
		s.stored = append(s.stored, c.names[0])
		ids = append(ids, fmt.Sprint(len(s.stored)))
	}
	return ids, nil
}

// plain returns the copies of ordinary mail for these mailboxes.
func plain(mailboxes ...string) (all []copies) {
	for _, m := range mailboxes {
		all = append(all, copies{mailbox: m, names: []string{m}, ttl: forever})
	}
	return all
}

func TestARepeatedEnvelopeGetsTheFirstIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, s := NewRecent(time.Hour), &numberingStore{}
		for _, tt := range []struct {
			name      string
			pause     time.Duration
			envelope  string
			mailboxes []string
			want      []string
		}{
			{"first", 0, "a", []string{"ann", "bob"}, []string{"1", "2"}},
			{"the same", 0, "a", []string{"ann", "bob"}, []string{"1", "2"}},
			{"one recipient of the first", 0, "a", []string{"bob"}, []string{"2"}},
			{"one more recipient", 0, "a", []string{"bob", "cid", "ann"}, []string{"2", "3", "1"}},
			{"another envelope", 0, "b", []string{"ann"}, []string{"4"}},
			{"just within the window", repeatWindow - time.Second, "a", []string{"ann"}, []string{"1"}},
			{"after the window", time.Second, "a", []string{"ann", "bob"}, []string{"5", "6"}},
		} {
			time.Sleep(tt.pause)
			if got, err := m.deposit(t.Context(), []byte(tt.envelope), plain(tt.mailboxes...), s.store); err != nil || !slices.Equal(got, tt.want) {
				t.Errorf("%s: deposit = %v, %v, want %v", tt.name, got, err, tt.want)
			}
		}
	})
}

func TestAConcurrentRepeatWaitsForTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, slow, other := NewRecent(time.Hour), &numberingStore{delay: time.Second}, &numberingStore{}
		go m.deposit(t.Context(), []byte("a"), plain("ann"), slow.store)
		synctest.Wait()
		began := time.Now()
		ids, err := m.deposit(t.Context(), []byte("a"), plain("ann"), other.store)
		if err != nil || !slices.Equal(ids, []string{"1"}) || time.Since(began) != time.Second || len(other.stored) > 0 {
			t.Errorf("deposit = %v, %v after %v, want the first id after the second that the store takes", ids, err, time.Since(began))
		}
	})
}

func TestARepeatIsStoredIfTheFirstWasNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewRecent(time.Hour)
		failing := &numberingStore{delay: time.Second, err: errors.New("the disk is full")}
		go m.deposit(t.Context(), []byte("a"), plain("ann", "bob"), failing.store)
		synctest.Wait()
		s := &numberingStore{}
		if ids, err := m.deposit(t.Context(), []byte("a"), plain("bob", "ann"), s.store); err != nil || len(ids) != 2 {
			t.Errorf("deposit = %v, %v, want two ids", ids, err)
		}
		if !slices.Equal(s.stored, []string{"bob", "ann"}) {
			t.Errorf("stored for %v, want both", s.stored)
		}
	})
}

func TestAWaitEndsWithItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, slow := NewRecent(time.Hour), &numberingStore{delay: time.Hour}
		go m.deposit(t.Context(), []byte("a"), plain("ann"), slow.store)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := m.deposit(ctx, []byte("a"), plain("ann"), slow.store); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("deposit = %v, want %v", err, context.DeadlineExceeded)
		}
		time.Sleep(time.Hour)
	})
}

func TestARepeatIsStoredIfTheFirstHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, s := NewRecent(time.Minute), &numberingStore{}
		for _, want := range []string{"1", "1", "2"} {
			if ids, err := m.deposit(t.Context(), []byte("a"), plain("ann"), s.store); err != nil || !slices.Equal(ids, []string{want}) {
				t.Errorf("deposit = %v, %v, want %s", ids, err, want)
			}
			time.Sleep(30 * time.Second)
		}
	})
}

func TestRecentIsBounded(t *testing.T) {
	m, s := NewRecent(time.Hour), &numberingStore{}
	for i := range maxRecent + 100 {
		if _, err := m.deposit(t.Context(), []byte(fmt.Sprint(i)), plain("ann"), s.store); err != nil {
			t.Fatal(err)
		}
	}
	if n := m.messages.Len(); n != maxRecent {
		t.Errorf("%d messages are remembered, want %d", n, maxRecent)
	}
}

func TestAnEnvelopeThatIsRepeatedAtAnotherRelayGetsTheFirstIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, s := NewRecent(time.Hour), NewRecent(time.Hour), &numberingStore{}
		a.Stored, b.Stored = b.Hear, a.Hear
		for _, tt := range []struct {
			name      string
			at        *Recent
			pause     time.Duration
			mailboxes []string
			want      []string
		}{
			{"first", a, 0, []string{"ann", "bob"}, []string{"1", "2"}},
			{"at the other relay", b, time.Minute, []string{"ann", "bob", "cid"}, []string{"1", "2", "3"}},
			{"at the first again", a, time.Minute, []string{"cid", "ann"}, []string{"3", "1"}},
			{"after the window", b, repeatWindow, []string{"ann"}, []string{"4"}},
			{"that at the first", a, 0, []string{"ann"}, []string{"4"}},
		} {
			time.Sleep(tt.pause)
			if got, err := tt.at.deposit(t.Context(), []byte("a"), plain(tt.mailboxes...), s.store); err != nil || !slices.Equal(got, tt.want) {
				t.Errorf("%s: deposit = %v, %v, want %v", tt.name, got, err, tt.want)
			}
		}
		for _, text := range []string{"", "x", `[{"key":"AAAA","id":"1"}]`, `[{"key":null}]`} {
			a.Hear([]byte(text)) // must not panic
		}
	})
}

func TestDepositsThatEndedBeforeALossAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, s := NewRecent(time.Hour), &numberingStore{delay: time.Second}
		lost, down := time.Now().Add(1500*time.Millisecond), storage.ErrUnavailable
		m.LostBefore = func(context.Context) (time.Time, error) { return lost, down }
		want := func(envelope string, wantErr error, wantIDs ...string) {
			t.Helper()
			if got, err := m.deposit(t.Context(), []byte(envelope), plain("ann"), s.store); err != wantErr || !slices.Equal(got, wantIDs) {
				t.Errorf("%s: deposit = %v, %v; want %v, %v", envelope, got, err, wantIDs, wantErr)
			}
		}
		go m.deposit(t.Context(), []byte("cut short"), plain("ann", "bob"), func(context.Context, []copies) ([]string, error) {
			time.Sleep(2 * time.Second)
			return []string{"lost", ""}, storage.ErrUnavailable
		})
		want("before", nil, "1")
		want("during", nil, "2")
		want("before", storage.ErrUnavailable)
		down = nil
		want("before", nil, "3")
		want("before", nil, "3")
		want("during", nil, "2")
		want("cut short", nil, "4")
	})
}
