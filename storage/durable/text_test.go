package durable_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage/durable"
)

// write creates a file, whatever the umask.
func write(t testing.TB, path, text string, mode fs.FileMode) {
	t.Helper()
	if err := durable.CreateFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

func TestTextFileKeepsModeAndBackup(t *testing.T) {
	dir := t.TempDir()
	f := durable.TextFile{Path: filepath.Join(dir, "torrc"), Backup: filepath.Join(dir, "torrc.bak")}
	write(t, f.Path, "old", 0o640)
	if err := f.Replace("new"); err != nil {
		t.Fatal(err)
	}
	checkFile(t, f.Path, "new", 0o640)
	checkFile(t, f.Backup, "old", 0o640)
}

func TestTextFileKeepsTheOldFileIfCheckFails(t *testing.T) {
	dir, refused := t.TempDir(), errors.New("refused")
	f := durable.TextFile{Path: filepath.Join(dir, "torrc"), Backup: filepath.Join(dir, "torrc.bak"), Check: func(candidate string) error {
		checkFile(t, candidate, "new", 0o600)
		return refused
	}}
	write(t, f.Path, "old", 0o600)
	if err := f.Replace("new"); !errors.Is(err, refused) {
		t.Errorf("Replace = %v, want %v", err, refused)
	}
	checkFile(t, f.Path, "old", 0o600)
	if left, err := os.ReadDir(dir); len(left) != 1 || err != nil {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestTextFileCreatesFileAndFolder(t *testing.T) {
	f := durable.TextFile{Path: filepath.Join(t.TempDir(), "new", "tor.conf")}
	if text, err := f.Read(); text != "" || err != nil {
		t.Errorf("Read before there is a file = %q, %v; want none", text, err)
	}
	if err := f.Replace("text"); err != nil {
		t.Fatal(err)
	}
	checkFile(t, f.Path, "text", 0o644)
}
