package paths_test

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

func TestAMissingFolderIsOnTheDiskOfItsParent(t *testing.T) {
	root := enterTree(t)
	if got, want := paths.MountPoint("link/missing/deeper"), paths.MountPoint(root); got != want {
		t.Errorf("MountPoint = %s, want %s", got, want)
	}
	if got := paths.MountPoint("/proc/self/missing"); got != "/proc" {
		t.Errorf("MountPoint = %s, want /proc", got)
	}
	if !paths.SameDisk("link", "file-link") || paths.SameDisk(root, "/proc") || paths.SameDisk("gone", "gone") {
		t.Error("only the two links lead to one disk")
	}
}
