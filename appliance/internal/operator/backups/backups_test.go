package backups_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
)

func mustCreate(t *testing.T, path string) *backups.File {
	t.Helper()
	b, err := backups.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func mustSave(t *testing.T, path, text string) (saved string) {
	t.Helper()
	b := mustCreate(t, path)
	_, err := b.WriteString(text)
	saved, errFinish := b.Finish()
	if err := errors.Join(err, errFinish, b.Close()); err != nil {
		t.Fatal(err)
	}
	return saved
}

// checkFolder checks the names in a folder.
func checkFolder(t *testing.T, folder string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(folder)
	var got []string
	for _, e := range entries {
		got = append(got, e.Name())
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the folder has %q, %v; want %q", got, err, want)
	}
}

func TestABackupReplacesNoFile(t *testing.T) {
	folder := t.TempDir()
	path := mustSave(t, filepath.Join(folder, "mine"), "first")
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("the backup is %v, %v; want mode 0600", info, err)
	}
	if b, err := backups.Create(path); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Create = %v, %v; want %v", b, err, fs.ErrExist)
	}
	other := mustCreate(t, filepath.Join(folder, "other"))
	if err := os.WriteFile(filepath.Join(folder, "other"), []byte("by another program"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := other.Finish(); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Finish = %v, want %v", err, fs.ErrExist)
	}
	if err := other.Close(); err != nil {
		t.Error(err)
	}
	checkFolder(t, folder, "mine", "other")
}

func TestAnUnfinishedBackupIsRemovedOrReplaced(t *testing.T) {
	folder := t.TempDir()
	b := mustCreate(t, folder)
	checkFolder(t, folder, "holdmail-0001.db.incomplete")
	if _, err := backups.Create(folder); err == nil {
		t.Error("two backups are written to a folder at the same time")
	}
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	checkFolder(t, folder)
	left := filepath.Join(folder, "holdmail-0001.db.incomplete") // by a killed backup
	if err := os.WriteFile(left, []byte("much longer than the next"), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(mustSave(t, folder, "next")); err != nil || string(text) != "next" {
		t.Errorf("the backup is %q, %v", text, err)
	}
	checkFolder(t, folder, "holdmail-0001.db")
}

func TestABackupFollowsNoLink(t *testing.T) {
	folder, other := t.TempDir(), filepath.Join(t.TempDir(), "other")
	if err := os.WriteFile(other, []byte("unchanged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(other, filepath.Join(folder, "mine.incomplete")); err != nil {
		t.Fatal(err)
	}
	path := mustSave(t, filepath.Join(folder, "mine"), "mail")
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		t.Errorf("the backup is %v, %v; want a regular file", info, err)
	}
	if text, err := os.ReadFile(other); string(text) != "unchanged" || err != nil {
		t.Errorf("the backup wrote %q, %v to another folder", text, err)
	}
}

func TestTheNewestBackupsAreKept(t *testing.T) {
	folder := t.TempDir()
	others := []string{"holdmail-1.db", "holdmail-0001.db.old", "holdmail.db", "notes"}
	for _, name := range others {
		if err := os.WriteFile(filepath.Join(folder, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 12 {
		b := mustCreate(t, folder)
		if _, err := b.Finish(); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(b.Keep(7), b.Close()); err != nil {
			t.Fatalf("backup %d: %v", i+1, err)
		}
	}
	for n := 6; n <= 12; n++ {
		others = append(others, fmt.Sprintf("holdmail-%04d.db", n))
	}
	slices.Sort(others)
	checkFolder(t, folder, others...)
}

func TestABackupThatIsNotOnItsDiskIsNotFinished(t *testing.T) {
	for name, spoil := range map[string]func(*os.File) error{
		"the sync fails":   (*os.File).Close,
		"the file is gone": func(f *os.File) error { return os.Remove(f.Name()) },
	} {
		b, err := backups.Create(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		if err := spoil(b.File); err != nil {
			t.Fatal(err)
		}
		if path, err := b.Finish(); err == nil {
			t.Errorf("%s: Finish = %q, want an error", name, path)
		}
	}
}
