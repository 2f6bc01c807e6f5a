//go:build unix

package owned

import (
	"io/fs"
	"syscall"
)

func userOf(file fs.FileInfo) uint32 { return file.Sys().(*syscall.Stat_t).Uid }

func groupOf(file fs.FileInfo) uint32 { return file.Sys().(*syscall.Stat_t).Gid }
