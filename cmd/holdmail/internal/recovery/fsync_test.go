package recovery

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage/fsynctest"
)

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
