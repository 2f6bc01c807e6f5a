package bolt

import (
	"path/filepath"
	"testing"
)

func TestAnOpenStoreSyncsItsCommits(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	if got := s.db.NoSync; got {
		t.Errorf("NoSync = %v, want false: a power cut would lose acknowledged mail", got)
	}
}
