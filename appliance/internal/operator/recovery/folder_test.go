package recovery

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/fsynctest"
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

func TestARestoredFileIsSyncedAndSoIsTheOneThatItReplaces(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "in a new folder",
		Want: []string{".", "keys/.key.incomplete", "keys"},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error {
				_, err := Put(folder, "keys/key", []byte("new"), 0o600)
				return err
			}
		},
	}, fsynctest.Case{
		Name: "in place of another",
		Want: []string{".key.replaced-1.incomplete", ".", ".key.incomplete", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			if err := os.WriteFile(filepath.Join(folder, "key"), []byte("old"), 0o600); err != nil {
				t.Fatal(err)
			}
			return func() error {
				_, err := Put(folder, "key", []byte("new"), 0o600)
				return err
			}
		},
	})
}

// The folders below /proc answer a sync with EINVAL, as those of some network shares do.
func TestARestoreAcceptsADiskThatCannotSyncAFolder(t *testing.T) {
	if err := durable.SyncNames("/proc/self"); !errors.Is(err, syscall.EINVAL) {
		t.Fatalf("a plain sync of /proc/self: %v, want EINVAL", err)
	}
	f, err := openFolder("/proc/self")
	if err != nil {
		t.Fatal(err)
	}
	defer f.root.Close()
	if err := f.sync("."); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

func TestARestoredOnionServiceIsSyncedBeforeAndAfterItGetsItsName(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "PutOnion",
		Want: []string{"holdmail.incomplete/.hostname.incomplete", "holdmail.incomplete", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error {
				_, err := PutOnion(filepath.Join(folder, "holdmail"), wholebackup.Files{"hostname": []byte("name")})
				return err
			}
		},
	})
}
