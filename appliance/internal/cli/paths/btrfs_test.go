//go:build slow && linux

package paths_test

import (
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/disktest"
)

func TestAnotherSubvolumeIsTheSameDisk(t *testing.T) {
	disk, other, mounted := disktest.Btrfs(t), disktest.Btrfs(t), t.TempDir()
	subvolume := filepath.Join(disk, "backups")
	disktest.Run(t, "btrfs", "subvolume", "create", subvolume)
	disktest.Run(t, "mount", "--bind", subvolume, mounted)
	defer disktest.Run(t, "umount", "--lazy", mounted)
	for path, want := range map[string]bool{subvolume: true, mounted: true, other: false, "/": false} {
		if got := paths.SameDisk(disk, path); got != want {
			t.Errorf("SameDisk(%s, %s) = %v, want %v", disk, path, got, want)
		}
	}
	if paths.OnSystemDisk(mounted) || !paths.OnSystemDisk("/missing/backups") {
		t.Errorf("OnSystemDisk is %v for another disk and %v for /; want false and true", paths.OnSystemDisk(mounted), paths.OnSystemDisk("/missing/backups"))
	}
}
