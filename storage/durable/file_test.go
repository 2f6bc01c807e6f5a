package durable_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage/durable"
)

// checkFile checks the text and the mode of a file.
func checkFile(t testing.TB, path, text string, mode fs.FileMode) {
	t.Helper()
	got, err := os.ReadFile(path)
	if err != nil || string(got) != text {
		t.Errorf("%s holds %q, %v; want %q", path, got, err, text)
	}
	checkMode(t, path, mode)
}

// checkFolder is like checkFile, for the only file in its folder.
func checkFolder(t testing.TB, path, text string, mode fs.FileMode) {
	t.Helper()
	checkFile(t, path, text, mode)
	if files, err := os.ReadDir(filepath.Dir(path)); len(files) != 1 || err != nil {
		t.Errorf("the folder holds %v, %v; want one file", files, err)
	}
}

func TestCreateFileKeepsAnExistingFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := durable.CreateFile(path, []byte("first"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := durable.CreateFile(path, []byte("second"), 0o644); !errors.Is(err, fs.ErrExist) {
		t.Errorf("CreateFile again = %v, want fs.ErrExist", err)
	}
	checkFolder(t, path, "first", 0o600)
}

// A crash can come at any moment, so a new file must never be there without its content.
func TestCreateFileShowsOnlyTheWholeFile(t *testing.T) {
	path, data := filepath.Join(t.TempDir(), "file"), make([]byte, 16<<20)
	created := make(chan error)
	go func() { created <- durable.CreateFile(path, data, 0o600) }()
	for {
		stat, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil || stat.Size() != int64(len(data)) {
			t.Errorf("the file has %d bytes of %d when it appears, %v", stat.Size(), len(data), err)
		}
		break
	}
	if err := <-created; err != nil {
		t.Fatal(err)
	}
}

func TestReplaceFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	for text, mode := range map[string]fs.FileMode{"first": 0o600, "": 0o666, "third": 0o640} {
		if err := durable.ReplaceFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		checkFolder(t, path, text, mode)
	}
}

func TestReplaceFileInTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := durable.ReplaceFile("file", []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	checkFolder(t, "file", "text", 0o600)
}

func TestReplaceFileIfKeepsTheOldFileWhenTheCheckFails(t *testing.T) {
	path, refused := filepath.Join(t.TempDir(), "file"), errors.New("refused")
	if err := durable.ReplaceFile(path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	err := durable.ReplaceFileIf(path, []byte("new"), 0o644, func(candidate string) error {
		if got, err := os.ReadFile(candidate); err != nil || string(got) != "new" {
			t.Errorf("the candidate holds %q, %v", got, err)
		}
		return refused
	})
	if !errors.Is(err, refused) {
		t.Errorf("ReplaceFileIf = %v, want %v", err, refused)
	}
	checkFolder(t, path, "old", 0o600)
}

func TestRemoveUnfinished(t *testing.T) {
	folder := t.TempDir()
	for _, name := range []string{"notify.json", ".notify.json.new-1", ".notify.json.new-2", ".owners.new-1"} {
		write(t, filepath.Join(folder, name), "text", 0o600)
	}
	if err := durable.RemoveUnfinished(folder, "backup.json", "notify.json"); err != nil {
		t.Fatal(err)
	}
	left, err := os.ReadDir(folder)
	if err != nil || len(left) != 2 || left[0].Name() != ".owners.new-1" || left[1].Name() != "notify.json" {
		t.Errorf("left behind: %v, %v; want .owners.new-1 and notify.json", left, err)
	}
}

func TestMakeFolderMakesParents(t *testing.T) {
	root := t.TempDir()
	path := filepath.Join(root, "a", "b", "c")
	for range 2 { // the second time it is there
		if err := durable.MakeFolder(path); err != nil {
			t.Fatal(err)
		}
	}
	for _, folder := range []string{"a", "a/b", "a/b/c"} {
		checkMode(t, filepath.Join(root, folder), fs.ModeDir|0o700)
	}
}

func TestMakeFolderWithRelativePaths(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range []string{"a", "b/c", ".", "/", "./d/"} {
		if err := durable.MakeFolder(path); err != nil {
			t.Errorf("MakeFolder(%q): %v", path, err)
		}
	}
}

func TestMakeFolderFailsWhereAFileIs(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := durable.MakeFolder(file); !errors.Is(err, fs.ErrExist) {
		t.Errorf("MakeFolder of a file: %v, want fs.ErrExist", err)
	}
	if err := durable.MakeFolder(filepath.Join(file, "a")); err == nil {
		t.Error("MakeFolder under a file made one")
	}
}

func TestSyncNames(t *testing.T) {
	if err := durable.SyncNames(t.TempDir()); err != nil {
		t.Error(err)
	}
	if err := durable.SyncNames(filepath.Join(t.TempDir(), "nowhere")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("SyncNames of nowhere: %v, want fs.ErrNotExist", err)
	}
}

func TestOpenFileUnderstandsTheFlagsOfPackageOS(t *testing.T) {
	// use writes to a file and reads from it, and returns what has worked and what the file then has.
	use := func(open func(string, int, os.FileMode) (*os.File, error), flag int, exists bool) (worked [4]bool, text string) {
		path := filepath.Join(t.TempDir(), "file")
		if exists {
			if err := os.WriteFile(path, []byte("older"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if f, err := open(path, flag, 0o600); err == nil {
			_, errWrite := f.WriteString("new")
			_, errRead := f.ReadAt([]byte{0}, 0)
			_, errStat := f.Stat()
			worked = [4]bool{f.Close() == nil, errWrite == nil, errRead == nil, errStat == nil}
		}
		saved, _ := os.ReadFile(path) // nothing if it is missing
		return worked, string(saved)
	}
	for _, flag := range []int{
		os.O_RDONLY, os.O_WRONLY, os.O_RDWR, os.O_RDWR | os.O_CREATE, os.O_WRONLY | os.O_CREATE | os.O_EXCL,
		os.O_WRONLY | os.O_TRUNC, os.O_WRONLY | os.O_CREATE | os.O_TRUNC, os.O_WRONLY | os.O_CREATE | os.O_APPEND, os.O_RDWR | os.O_APPEND,
	} {
		for _, exists := range []bool{false, true} {
			worked, text := use(durable.OpenFile, flag, exists)
			if wantWorked, want := use(os.OpenFile, flag, exists); worked != wantWorked || text != want {
				t.Errorf("flag %#x, the file exists: %t: got %v and %q, want %v and %q", flag, exists, worked, text, wantWorked, want)
			}
		}
	}
}
