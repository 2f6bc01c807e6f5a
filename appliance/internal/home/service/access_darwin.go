package service

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/home/atlogin"
)

// DoubtAccess says why the system may deny a path to the service, and what to do. Both are "" for most paths.
func DoubtAccess(path string) (doubt, advice string) {
	home, err := os.UserHomeDir()
	if err != nil {
		return "", ""
	}
	folder := atlogin.GuardedFolder(home, path)
	if folder == "" {
		return "", ""
	}
	return fmt.Sprintf("macOS may not let the service of holdmail pull use %s, because it protects %s", path, folder),
		fmt.Sprintf("move it to a folder such as %s, and give holdmail the new path", filepath.Join(home, "holdmail"))
}
