//go:build unix

package atlogin_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/home/atlogin"
)

func TestTheFoldersThatMacOSGuardsAreFound(t *testing.T) {
	home, err := filepath.EvalSymlinks(t.TempDir())
	if err := errors.Join(err, os.Mkdir(home+"/Documents", 0o700), os.Symlink("Documents", home+"/link")); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		home + "/Documents/site/deploy":                      home + "/Documents",
		home + "/link/deploy":                                home + "/Documents",
		home + "/desktop/deploy":                             home + "/Desktop",
		home + "/Downloads":                                  home + "/Downloads",
		"/Volumes/Stick/deploy":                              "/Volumes",
		home + "/Documents2/deploy":                          "",
		home + "/bin/Desktop/deploy":                         "",
		home + "/Library/Application Support/holdmail/hooks": "",
	} {
		if got := atlogin.GuardedFolder(home, path); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
