package atlogin

import (
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// GuardedFolder returns the folder above a path that macOS may deny to a LaunchAgent, or "". A terminal has its own
// permissions, so opening the path there proves nothing.
func GuardedFolder(home, path string) string {
	folders := []string{"/Volumes"}
	for _, name := range []string{"Desktop", "Documents", "Downloads", "Library/Mobile Documents", "Library/CloudStorage"} {
		folders = append(folders, filepath.Join(home, name), filepath.Join(paths.Resolve(home), name))
	}
	for _, folder := range folders {
		if isIn(folder, path) || isIn(folder, paths.Resolve(path)) {
			return folder
		}
	}
	return ""
}

// isIn ignores case, as the usual disk of a Mac does.
func isIn(folder, path string) bool {
	const separator = string(filepath.Separator)
	return strings.HasPrefix(strings.ToLower(filepath.Clean(path))+separator, strings.ToLower(folder)+separator)
}
