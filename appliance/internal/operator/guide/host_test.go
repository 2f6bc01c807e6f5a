package guide

import (
	"path/filepath"
	"testing"
)

func TestADataFolderThatIsMissingHasTheDiskOfItsParent(t *testing.T) {
	parent := t.TempDir()
	_, want := freeFor(parent)
	if free, limited := freeFor(filepath.Join(parent, "not", "yet")); limited != want || limited != (free > 0) {
		t.Errorf("got %d free bytes and the limit %v, want the parent's disk", free, limited)
	}
}
