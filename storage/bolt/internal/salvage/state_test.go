package salvage

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// The tests that give a Salvager a real store as its target are in package bolt.

// Otherwise salvage would search the free pages of a whole file, and bring back what was removed.
func TestSalvageTrustsAWholeStore(t *testing.T) {
	fixtures, err := filepath.Glob("../../testdata/version1[01]-*.gz")
	if err != nil || len(fixtures) == 0 {
		t.Fatalf("got the fixtures %q, %v; want some", fixtures, err)
	}
	for _, path := range fixtures {
		t.Run(filepath.Base(path), func(t *testing.T) {
			file := unpack(t, path)
			s, err := New(t.Context(), bytes.NewReader(file), int64(len(file)), Options{Lost: func(what string) { t.Error("lost:", what) }})
			if err != nil {
				t.Fatal(err)
			}
			if !s.isWholeState(s.root) {
				t.Error("the last state does not count as whole")
			}
		})
	}
}

func unpack(t *testing.T, path string) []byte {
	t.Helper()
	packed, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	r, err := gzip.NewReader(packed)
	if err != nil {
		t.Fatal(err)
	}
	file, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return file
}
