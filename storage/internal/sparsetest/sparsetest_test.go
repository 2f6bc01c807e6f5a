package sparsetest

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Each row replaces the file of the row before it.
func TestAFileHasExactlyItsContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "store")
	ones, zeros := bytes.Repeat([]byte{1}, 2*blockBytes+1), make([]byte, 2*blockBytes)
	for i, want := range [][]byte{ones, zeros, slices.Concat(ones, zeros), slices.Concat(zeros, ones, zeros, ones), {0}, nil} {
		if err := WriteFile(path, want); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("row %d: got %d bytes, %v; want the %d that were written", i, len(got), err, len(want))
		}
	}
}
