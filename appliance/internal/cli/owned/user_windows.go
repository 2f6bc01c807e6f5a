package owned

import (
	"io/fs"
)

// No process on Windows is root, so nothing calls these functions.

func userOf(fs.FileInfo) uint32 { return 0 }

func groupOf(fs.FileInfo) uint32 { return 0 }
