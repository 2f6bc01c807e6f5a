package sendcmd

import "io/fs"

func hasHardLink(fs.FileInfo) bool { return false }
