package recovery

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
)

func TestPutKeepsEachDifferentFileThatItReplaces(t *testing.T) {
	folder := t.TempDir()
	for _, text := range []string{"first", "first", "second", "third"} {
		if _, err := Put(folder, "key", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, err := os.ReadDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, f := range files {
		text, err := os.ReadFile(filepath.Join(folder, f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		got[f.Name()] = string(text)
	}
	if want := map[string]string{"key": "third", "key.replaced-1": "first", "key.replaced-2": "second"}; !maps.Equal(got, want) {
		t.Errorf("the folder has %q, want %q", got, want)
	}
}
