package recovery

import (
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

func TestANewScratchRemovesOnlyThoseOfKilledCommands(t *testing.T) {
	folder := t.TempDir()
	var all [3]*Scratch
	for i := range all {
		s, err := NewScratch(folder, 0)
		must(t, err)
		defer s.Close()
		all[i] = s
		if i == 0 {
			must(t, s.folder.Close()) // a kill releases the lock too
		}
	}
	for i, s := range all {
		if got := paths.Exists(filepath.Join(folder, s.name)); got != (i > 0) {
			t.Errorf("scratch %d exists: %v, want %v", i, got, i > 0)
		}
	}
}

func TestAScratchLeavesTheDiskToMail(t *testing.T) {
	s, err := NewScratch(t.TempDir(), 1<<60)
	must(t, err)
	defer s.Close()
	if n, err := s.Write([]byte("mail")); err == nil {
		t.Errorf("%d bytes are written, want an error", n)
	}
}
