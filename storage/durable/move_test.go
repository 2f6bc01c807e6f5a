package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestMovingReplacesNothing(t *testing.T) {
	for name, move := range moves {
		folder := t.TempDir()
		from, to := filepath.Join(folder, "from"), filepath.Join(folder, "to")
		for i, want := range []error{nil, fs.ErrExist} {
			if err := os.WriteFile(from, fmt.Append(nil, "file ", i), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := move(from, to); !errors.Is(err, want) {
				t.Errorf("%s, file %d: %v, want %v", name, i, err, want)
			}
			if _, err := os.Stat(from); (err == nil) != (want != nil) {
				t.Errorf("%s, the old name of file %d: %v", name, i, err)
			}
			if text, err := os.ReadFile(to); string(text) != "file 0" {
				t.Errorf("%s: the new name has %q, %v; want the first file", name, text, err)
			}
		}
	}
}
