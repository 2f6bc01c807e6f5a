// Package mounts finds the mount that a path is in, on Linux. It mounts nothing.
package mounts

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// Mount is a line of /proc/self/mountinfo.
type Mount struct {
	Source       string // the mounted folder, as a path within its file system
	Point        string
	ReadOnly     bool // for this process
	DiskReadOnly bool // for all processes
}

// Table returns the mounts of this process, or nil.
func Table() (table []Mount) {
	lines, _ := mountinfo.GetMounts(nil) // /proc may be missing
	for _, line := range lines {
		table = append(table, mountOf(line))
	}
	return table
}

func mountOf(line *mountinfo.Info) Mount {
	diskReadOnly := line.FSType != "tmpfs" && saysReadOnly(line.VFSOptions)
	return Mount{Source: line.Root, Point: line.Mountpoint, ReadOnly: saysReadOnly(line.Options), DiskReadOnly: diskReadOnly}
}

// Of returns the mount in a table that has a path, which may be missing.
func Of(table []Mount, path string) (found Mount) {
	path = resolved(path)
	for _, m := range table {
		if rest, err := filepath.Rel(m.Point, path); err == nil && filepath.IsLocal(rest) && len(m.Point) >= len(found.Point) {
			found = m
		}
	}
	return found
}

// IsPoint reports whether something is mounted at a folder.
func IsPoint(folder string) bool {
	mounted, _ := mountinfo.Mounted(folder) // a folder that cannot be examined counts as a part of its parent
	return mounted
}

func saysReadOnly(options string) bool {
	return slices.ContainsFunc(strings.Split(options, ","), func(o string) bool { return o == "ro" || o == "emergency_ro" })
}

// resolved returns an absolute path without links, as far as its folders can be read.
func resolved(path string) string {
	path, _ = filepath.Abs(path) // a service has a working folder
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	if path == filepath.Dir(path) {
		return path
	}
	return filepath.Join(resolved(filepath.Dir(path)), filepath.Base(path))
}
