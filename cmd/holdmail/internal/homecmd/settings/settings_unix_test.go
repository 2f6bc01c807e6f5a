//go:build unix

package settings

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAFolderInUseStaysThoughItLooksLikeOneOfWindows(t *testing.T) {
	home := newHome(t, `HOLDMAIL_PULL_STATE=C:\state`)
	if err := os.Mkdir(filepath.Join(home, "C:state"), 0o700); err != nil {
		t.Fatal(err)
	}
	if c, err := parsePull(t); err != nil || c.State != "C:state" {
		t.Errorf("the folder is %s, %v; want C:state", c.State, err)
	}
}
