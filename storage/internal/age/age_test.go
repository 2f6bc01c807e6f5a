package age_test

import (
	"errors"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/age"
)

const year = 365 * 24 * time.Hour

// afterAnHour returns a machine, and the age of a store that has run on it for an hour.
func afterAnHour(t *testing.T) (*clock.Fake, *age.Clock) {
	t.Helper()
	machine := clock.NewFake(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
	a, _ := restore(t, machine, nil)
	machine.Advance(time.Hour)
	a.Now()
	return machine, a
}

func restore(t *testing.T, machine storage.Clock, saved []byte) (a *age.Clock, known bool) {
	t.Helper()
	a, known, err := age.Restore(machine, saved)
	if err != nil {
		t.Fatal(err)
	}
	return a, known
}

func TestAPauseCountsOnlyWithinOneBoot(t *testing.T) {
	for _, tt := range []struct {
		name  string
		pause func(*clock.Fake)
		want  time.Duration
		known bool
	}{
		{"the same boot", func(m *clock.Fake) { m.Advance(5 * time.Hour) }, 6 * time.Hour, true},
		{"a step of the wall clock", func(m *clock.Fake) { m.Step(year) }, time.Hour, true},
		{"a new boot", func(m *clock.Fake) { m.Reboot("boot-2", year) }, time.Hour, false},
		{"a new boot that has run for longer", func(m *clock.Fake) { m.Reboot("boot-2", 0); m.Advance(5 * time.Hour) }, time.Hour, false},
		{"a new boot with the old id", func(m *clock.Fake) { m.Reboot(m.Boot(), year) }, time.Hour, false},
	} {
		machine, a := afterAnHour(t)
		saved := a.Save()
		tt.pause(machine)
		if a, known := restore(t, machine, saved); a.Age() != tt.want || known != tt.known {
			t.Errorf("%s: the age is %v, and known is %v; want %v and %v", tt.name, a.Age(), known, tt.want, tt.known)
		}
	}
}

func TestANoteAfterTheBootOfAStoredRecordChangesNoAge(t *testing.T) {
	for _, note := range []string{"\nskipped", "\npending"} {
		machine, a := afterAnHour(t)
		saved := append(a.Save(), note...)
		machine.Advance(time.Hour)
		if a, known := restore(t, machine, saved); a.Age() != 2*time.Hour || !known {
			t.Errorf("%q in the same boot: the age is %v, and known is %v; want 2h and true", note, a.Age(), known)
		}
		machine.Reboot("boot-2", year)
		if a, known := restore(t, machine, saved); a.Age() != time.Hour || known {
			t.Errorf("%q in a new boot: the age is %v, and known is %v; want 1h and false", note, a.Age(), known)
		}
	}
}

func TestBootsWithoutAnIDAreNotTheSame(t *testing.T) {
	machine, _ := afterAnHour(t)
	machine.Reboot("", 0)
	a, _ := restore(t, machine, nil)
	if age.SameBoot(machine, a.Save()) {
		t.Error("SameBoot = true, want false")
	}
}

func TestAClockThatIsNotSynchronisedIsBelievedOnlyWithinLimits(t *testing.T) {
	for _, tt := range []struct {
		name       string
		reboots    bool
		step, want time.Duration
	}{
		{"a step while the store is open", false, time.Hour, 0},
		{"a boot in the past", true, -year, 0},
		{"a boot after a year", true, year, year},
		{"a boot after three years", true, 3 * year, 0},
	} {
		machine, a := afterAnHour(t)
		before := machine.Now()
		machine.SetSynced(false)
		machine.Step(tt.step)
		if tt.reboots {
			saved := a.Save()
			machine.Reboot("boot-2", 0)
			a, _ = restore(t, machine, saved)
		}
		if _, wall := a.Now(); wall.Sub(before) != tt.want {
			t.Errorf("%s: the time has moved by %v, want %v", tt.name, wall.Sub(before), tt.want)
		}
	}
}

func TestOnlySetLowersTheAgeAndNoChangeMovesTheTime(t *testing.T) {
	machine, a := afterAnHour(t)
	machine.SetSynced(false)
	for _, step := range []struct {
		name     string
		change   func(time.Duration)
		to, want time.Duration
	}{{"Raise", a.Raise, time.Minute, time.Hour}, {"Raise", a.Raise, year, year}, {"Set", a.Set, time.Minute, time.Minute}} {
		step.change(step.to)
		if got, wall := a.Now(); got != step.want || !wall.Equal(machine.Now()) {
			t.Errorf("after %s(%v), Now = %v, %v; want %v, %v", step.name, step.to, got, wall, step.want, machine.Now())
		}
	}
}

func TestAShortRecordIsDamaged(t *testing.T) {
	machine, a := afterAnHour(t)
	if _, _, err := age.Restore(machine, a.Save()[:31]); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("Restore: %v, want %v", err, storage.ErrDamaged)
	}
}
