//go:build !linux

package paths

import (
	"io/fs"
	"time"
)

// changeTime returns when the content of a file has last changed.
func changeTime(file fs.FileInfo) time.Time { return file.ModTime() }

// hasFolderTimes reports false, because a folder on FAT may keep its time when its names change.
func hasFolderTimes(string) bool { return false }
