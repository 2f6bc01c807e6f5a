package bolt

import (
	"testing"

	"github.com/holdmail/holdmail/storage/table"
)

// An idle relay saves the time of a poll every hour.
func TestALocalRowCreatesNoLogAndUsesOne(t *testing.T) {
	w := newWorkloadWithoutLog(t, 8)
	w.do(w.setRow(table.Local+"polled", "at one"), w.setRow(table.Local+"polled", "at two"))
	if w.logState(t).hasLog() {
		t.Fatal("the store has a log after two local rows, want none")
	}
	w.beginLog()
	w.do(w.setRow(table.Local+"polled", "at three"))
	if got := w.logState(t).records; got != 1 {
		t.Errorf("the log has %d records, want that of the row", got)
	}
}
