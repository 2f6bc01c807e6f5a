package hookfile

import (
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestANewHookIsSynced(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "AppendLine",
		Want: []string{"hooks", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error { return AppendLine(filepath.Join(folder, "hooks"), "line") }
		},
	})
}
