package inbox

import (
	"testing"

	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestAFolderIsOnTheDiskBeforeItHasItsName(t *testing.T) {
	hidden := joiningPrefix + "*" + unpackingSuffix
	fsynctest.Check(t, fsynctest.Case{
		Name: "Save",
		Want: []string{hidden + "/a", hidden, "."},
		Prepare: func(t *testing.T, parent string) func() error {
			f := folderOf(Inbox(t.TempDir()), "a", zipOf(t, "a"))
			return func() error { _, err := f.Save(parent); return err }
		},
	})
}
