//go:build slow

package bolt

import (
	"errors"
	"testing"
)

func TestAStoreThatCannotCommitItsOverlayAsksForNoRestart(t *testing.T) {
	w := newWorkload(t, 8)
	w.do(w.remove("old 30", boxName(30%workloadBox)))
	withoutCopies, err := readRedo(w.db, w.dbFile) // as after a crash
	must(t, err)
	w.durable.SetOverlay(withoutCopies)
	w.zeroLeafOf("old 30")
	if err := w.Probe(t.Context()); !errors.Is(err, errStuck{}) {
		t.Fatalf("Probe: got %v, want %v", err, errStuck{})
	}
	if err := w.CheckWriting(t.Context()); err != nil {
		t.Errorf("CheckWriting: got %v, want nil", err)
	}
}
