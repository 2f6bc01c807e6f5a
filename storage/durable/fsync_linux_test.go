package durable_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestAFileIsSyncedBeforeItGetsItsNameAndTheFolderAfterwards(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "CreateFile",
		Want: []string{".key.new-*", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error { return durable.CreateFile(filepath.Join(folder, "key"), []byte("new"), 0o600) }
		},
	}, fsynctest.Case{
		Name: "CreateDocument",
		Want: []string{".list.new-*", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error { return durable.CreateDocument(filepath.Join(folder, "list"), []byte("new")) }
		},
	}, fsynctest.Case{
		Name: "ReplaceFile",
		Want: []string{".list.new-*", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error { return durable.ReplaceFile(filepath.Join(folder, "list"), []byte("new"), 0o600) }
		},
	}, fsynctest.Case{
		Name: "MoveNew",
		Want: []string{"."},
		Prepare: func(t *testing.T, folder string) func() error {
			if err := os.WriteFile(filepath.Join(folder, "from"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			return func() error { return durable.MoveNew(filepath.Join(folder, "from"), filepath.Join(folder, "to")) }
		},
	}, fsynctest.Case{
		Name: "MakeFolder",
		Want: []string{"a", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error { return durable.MakeFolder(filepath.Join(folder, "a/b")) }
		},
	}, fsynctest.Case{
		Name: "SyncNames",
		Want: []string{"."},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error { return durable.SyncNames(folder) }
		},
	})
}
