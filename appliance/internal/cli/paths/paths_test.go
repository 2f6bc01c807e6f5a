package paths_test

import (
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

func TestBelowEndsAtTheRootOfADisk(t *testing.T) {
	folder, rest := t.TempDir(), filepath.Join("missing", "file")
	if got, ok := paths.Below(folder, filepath.Join(folder, rest)); !ok || got != rest {
		t.Errorf("Below = %q, %t; want %q", got, ok, rest)
	}
	if got, ok := paths.Below(folder, t.TempDir()); ok {
		t.Errorf("Below = %q for another folder, want no match", got)
	}
}
