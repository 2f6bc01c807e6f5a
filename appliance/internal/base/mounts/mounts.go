// Package mounts finds the mount that a path is in, on Linux. It mounts nothing.
package mounts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Mount is a line of /proc/self/mountinfo.
type Mount struct {
	Source       string // the mounted folder, as a path within its file system
	Point        string
	ReadOnly     bool // for this process
	DiskReadOnly bool // for all processes
}

// Table returns the text of /proc/self/mountinfo, or "".
func Table() string {
	text, _ := os.ReadFile("/proc/self/mountinfo") // /proc may be missing
	return string(text)
}

// Of returns the mount in a table that has a path, which may be missing.
func Of(table, path string) (found Mount) {
	path = resolved(path)
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(table) {
		own, shared, _ := strings.Cut(line, " - ")
		fields, disk := strings.Fields(own), strings.Fields(shared)
		if len(fields) < 6 || len(disk) < 2 {
			continue
		}
		point := unescape.Replace(fields[4])
		if rest, err := filepath.Rel(point, path); err == nil && filepath.IsLocal(rest) && len(point) >= len(found.Point) {
			found = Mount{unescape.Replace(fields[3]), point, saysReadOnly(fields[5]), disk[0] != "tmpfs" && saysReadOnly(disk[len(disk)-1])}
		}
	}
	return found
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
