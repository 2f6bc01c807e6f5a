//go:build unix

package home

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
)

func TestAPathOutOfALinkedFolderNamesWhatAShellWouldRun(t *testing.T) {
	folder := inFolderWith(t, "deploy")
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(filepath.Join(folder, "bin"), link); err != nil {
		t.Fatal(err)
	}
	t.Chdir(link)
	got, err := FullTarget("../deploy")
	if path, _ := target.Command(got); err != nil || !filepath.IsAbs(path) || !paths.Same(path, filepath.Join(folder, "deploy")) {
		t.Errorf("got %s, %v; want the file in %s", got, err, folder)
	}
}
