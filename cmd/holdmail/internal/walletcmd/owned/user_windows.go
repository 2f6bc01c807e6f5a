package owned

import "io/fs"

// userOf is never called, because no process on Windows is root.
func userOf(fs.FileInfo) uint32 { return 0 }
