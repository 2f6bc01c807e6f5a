//go:build unix

package inbox_test

import (
	"os"
	"path/filepath"
	"testing"
)

// Wine only pretends to make symbolic links, and Windows needs a privilege for them.

func TestAnAttachmentReplacesNothing(t *testing.T) {
	folder, outside := t.TempDir(), filepath.Join(t.TempDir(), "outside")
	if err := os.Symlink(outside, filepath.Join(folder, "a.txt")); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ content, want string }{{"one", "a-2.txt"}, {"two", "a-3.txt"}, {"one", "a-2.txt"}} {
		path, err := saveFile(folder, "a.txt", []byte(tt.content))
		held, _ := os.ReadFile(path)
		if err != nil || filepath.Base(path) != tt.want || string(held) != tt.content {
			t.Errorf("%s is saved as %s with %q, %v; want %s", tt.content, path, held, err, tt.want)
		}
	}
	if _, err := os.Lstat(outside); err == nil {
		t.Error("the link was followed")
	}
}
