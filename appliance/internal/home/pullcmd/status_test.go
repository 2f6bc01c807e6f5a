package pullcmd

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// withReport runs a test with a fake clock and a report that has written its first status.
func withReport(t *testing.T, test func(*testing.T, *statusReport)) {
	f, k := pairedHome(t)
	j, err := Pull{LogMax: 1 << 20, LedgerMax: 1 << 20}.openJournal(home.Computer{Key: k, State: f.State})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	synctest.Test(t, func(t *testing.T) {
		r := &statusReport{path: filepath.Join(f.State, settings.StatusName), hooks: filepath.Join(f.State, "hooks"), journal: j, log: slog.New(slog.DiscardHandler)}
		defer r.finish()
		r.update(pull.Status{Updated: time.Now()})
		test(t, r)
	})
}

// pollAfter reports an empty poll after a pause.
func pollAfter(r *statusReport, pause time.Duration) {
	time.Sleep(pause)
	r.update(pull.Status{Updated: time.Now(), Polled: time.Now()})
}

func savedBy(t testing.TB, r *statusReport) homedoctor.PullStatus {
	t.Helper()
	synctest.Wait()
	s, err := home.ReadStatus(r.path)
	if err != nil || s == nil {
		t.Fatalf("status %v, %v; want one", s, err)
	}
	return *s
}

func TestAnIdlePullWritesRarelyAndNeverLooksStuck(t *testing.T) {
	for name, round := range map[string]func(*statusReport, int){
		"polls are renewed": func(r *statusReport, _ int) { pollAfter(r, 25*time.Second) },
		"events are accepted": func(r *statusReport, i int) {
			time.Sleep(40 * time.Second)
			r.update(pull.Status{Updated: time.Now(), Delivered: time.Now(), LedgerBytes: int64(130 * i), LedgerMax: 32 << 20})
		},
		"alerts fail": func(r *statusReport, i int) {
			pollAfter(r, 25*time.Second)
			r.posted(fmt.Errorf("read udp 127.0.0.1:%d: timeout", 40000+i))
		},
		"a delivery is too old": func(r *statusReport, i int) {
			time.Sleep(25 * time.Second)
			r.update(pull.Status{Updated: time.Now(), RefusedForTime: 1, TimeOff: fmt.Sprint(i, "s")})
		},
		"the relay is silent": func(r *statusReport, _ int) {
			time.Sleep(4 * time.Minute)
			r.update(pull.Status{Updated: time.Now(), Trouble: "timeout"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withReport(t, func(t *testing.T, r *statusReport) {
				writes := map[time.Time]bool{}
				for i, start := 0, time.Now(); time.Since(start) < 3*time.Hour; i++ {
					round(r, i)
					s := savedBy(t, r)
					writes[s.Updated] = true
					if age := time.Since(s.Updated); s.Trouble == "" && age > refreshAfter+ageInterval {
						t.Fatalf("the status is %v old, want at most %v", age, refreshAfter+ageInterval)
					}
				}
				if len(writes) > 23 {
					t.Errorf("%d writes in three hours, want at most 23", len(writes))
				}
			})
		})
	}
}

// A new file costs ext4 more than 50 KB, so that one for each refresh would use up the 10 MB that pull may write in a day.
func TestNewTimesAreWrittenInPlace(t *testing.T) {
	withReport(t, func(t *testing.T, r *statusReport) {
		first, err := os.Stat(r.path)
		if err != nil {
			t.Fatal(err)
		}
		// The text of a time is longer with a fraction of a second, and the second pause removes that again.
		for _, pause := range []time.Duration{10*time.Minute + 1, 10*time.Minute - 1} {
			time.Sleep(pause)
			r.update(pull.Status{Updated: time.Now(), Polled: time.Now()})
			if got := savedBy(t, r).Polled; !got.Equal(time.Now()) {
				t.Errorf("the last poll is from %v, want %v", got, time.Now())
			}
			if now, err := os.Stat(r.path); err != nil || !os.SameFile(first, now) {
				t.Fatalf("after a pause of %v, the status is in another file (%v)", pause, err)
			}
		}
	})
}

// An outage has the lower limit, because it needs room for the changes of its text.
func TestADayOfStatusStaysBelowTheLimit(t *testing.T) {
	for trouble, limit := range map[string]int{"": 163, "refused": 25} {
		withReport(t, func(t *testing.T, r *statusReport) {
			writes := map[time.Time]bool{}
			for start := time.Now(); time.Since(start) < 24*time.Hour; {
				time.Sleep(25 * time.Second)
				r.update(pull.Status{Updated: time.Now(), Trouble: trouble})
				writes[savedBy(t, r).Updated] = true
			}
			if len(writes) > limit {
				t.Errorf("with the trouble %q: %d writes in a day, want at most %d", trouble, len(writes), limit)
			}
		})
	}
}

func TestTheStatusOfAStuckPullHasTheTimeOfItsLastPoll(t *testing.T) {
	withReport(t, func(t *testing.T, r *statusReport) {
		pollAfter(r, 5*time.Minute)
		last := time.Now()
		for range 2 {
			time.Sleep(5*time.Minute - time.Second)
			if got := savedBy(t, r).Updated; !got.Equal(last) {
				t.Errorf("after %v the status is from %v, want %v", time.Since(last), got, last)
			}
		}
	})
}

func TestTheStatusIsWrittenAtOnceWhenDoctorNeedsIt(t *testing.T) {
	for name, event := range map[string]func(*statusReport) error{
		"trouble": func(r *statusReport) error {
			r.update(pull.Status{Updated: time.Now(), Trouble: "refused"})
			return nil
		},
		"a failed alert": func(r *statusReport) error { r.posted(os.ErrDeadlineExceeded); return nil },
		"the end":        func(r *statusReport) error { r.finish(); return nil },
		"a deleted file": func(r *statusReport) error { defer pollAfter(r, time.Second); return os.Remove(r.path) },
		"unreadable hooks that have changed": func(r *statusReport) error {
			r.readHooks(os.ErrPermission)
			defer pollAfter(r, time.Minute)
			if err := os.WriteFile(r.hooks, nil, 0o600); err != nil {
				return err
			}
			return os.Chtimes(r.hooks, time.Time{}, time.Now().Add(10*time.Second))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withReport(t, func(t *testing.T, r *statusReport) {
				pollAfter(r, time.Minute)
				if err := event(r); err != nil {
					t.Fatal(err)
				}
				if got := savedBy(t, r).Updated; !got.Equal(time.Now()) {
					t.Errorf("the status is from %v, want %v", got, time.Now())
				}
			})
		})
	}
}
