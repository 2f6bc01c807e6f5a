package permissions

import (
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/base/mounts"
)

// sandboxLocks reports whether the sandbox keeps the service from writing to a folder on a disk that others can write to.
func (a access) sandboxLocks(folder string) bool {
	if !a.service {
		return false
	}
	m := mounts.Of(a.mounts(), folder)
	return m.ReadOnly && !m.DiskReadOnly
}

// sandboxHides reports whether the service sees another folder than others do at a path.
func (a access) sandboxHides(path string) bool {
	return a.service && slices.Contains([]string{"/home", "/root", "/run/user", "/tmp", "/var/tmp"}, mounts.Of(a.mounts(), path).Point)
}

// sandboxDiscards reports whether a folder is among the temporary files that only this run of the service has.
func (a access) sandboxDiscards(folder string) bool {
	return a.service && slices.Contains([]string{"/tmp", "/var/tmp"}, mounts.Of(a.mounts(), folder).Point)
}
