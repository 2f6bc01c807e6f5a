package container

import (
	"os"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// unnamedVolume matches the folder of a volume with a random name: that of Docker and Podman, or that of containerd.
var unnamedVolume = lazy.Regexp(`/[0-9a-f]{64}/_data$|/volumes/[0-9a-f]{64}$`)

// IsUnnamedVolume reports whether the source of a mount is a volume that an engine has made for one container.
func IsUnnamedVolume(source string) bool { return unnamedVolume().MatchString(source) }

// HasGroup reports whether the program runs in a container, and is a member of a group.
func HasGroup(gid int) bool {
	others, _ := os.Getgroups() // nil after an error
	return (Inside() || inOtherImage()) && (gid == os.Getegid() || slices.Contains(others, gid))
}

// inOtherImage reports whether the program runs in an image that a user has built for it. HOLDMAIL_DATA tells that from a
// container in which people work.
func inOtherImage() bool {
	_, errDocker := os.Stat("/.dockerenv")
	_, errPodman := os.Stat("/run/.containerenv")
	return os.Getenv("HOLDMAIL_DATA") != "" && (errDocker == nil || errPodman == nil || os.Getenv("KUBERNETES_SERVICE_HOST") != "")
}
