//go:build unix

package sendcmd

import (
	"io/fs"
	"syscall"
)

func hasHardLink(file fs.FileInfo) bool {
	return !file.IsDir() && file.Sys().(*syscall.Stat_t).Nlink > 1
}
