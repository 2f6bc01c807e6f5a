//go:build unix

package owned

import (
	"io/fs"
	"os"
	"syscall"

	"github.com/holdmail/holdmail/storage/durable"
)

func userOf(file fs.FileInfo) uint32 { return file.Sys().(*syscall.Stat_t).Uid }

func groupOf(file fs.FileInfo) uint32 { return file.Sys().(*syscall.Stat_t).Gid }

func giveAway(file *os.File, like fs.FileInfo) error { return durable.GiveAway(file, like) }
