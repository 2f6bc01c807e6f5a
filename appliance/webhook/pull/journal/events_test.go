package journal_test

import (
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestASearchForEventsSkipsARecordThatIsTooShort(t *testing.T) {
	event := [32]byte{1}
	for _, size := range []int{0, journal.HeadSize - 1, journal.HeadSize, journal.HeadSize + 3, journal.HeadSize + 4} {
		f := newFixture(t)
		short, whole := delivery("short", journal.Refused), delivery("whole", journal.Accepted)
		short.Event, whole.Event = event, event
		check(t, f.Save(start(), &short, &whole))
		check(t, f.CutRecord(short.Number, size))
		if got := ids(t, f.OfEvents(slices.Values([][32]byte{event}))); got != "whole" {
			t.Errorf("beside a record of %d bytes, the search finds %q, want whole", size, got)
		}
	}
}
