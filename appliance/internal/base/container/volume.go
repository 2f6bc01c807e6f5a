package container

import (
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// unnamedVolume matches the folder of a volume with a random name: that of Docker and Podman, or that of containerd.
var unnamedVolume = lazy.Regexp(`/[0-9a-f]{64}/_data$|/volumes/[0-9a-f]{64}$`)

// IsUnnamedVolume reports whether the source of a mount is a volume that an engine has made for one container.
func IsUnnamedVolume(source string) bool { return unnamedVolume().MatchString(source) }
