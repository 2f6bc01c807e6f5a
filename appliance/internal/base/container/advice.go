package container

import (
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// AboutDenied advises chown only for the data folder. Other programs of the host may need another mount, such as certificates.
func AboutDenied(path string) string {
	if strings.HasPrefix(path+"/", "/data/") {
		return GiveMount("/data", os.Geteuid())
	}
	return fmt.Sprintf("on the host, let user %d use what is mounted there (docs/docker.md)", os.Geteuid())
}

// GiveMount says how the container's user gets a mounted path. Only the host knows the source of a mount.
func GiveMount(path string, user int) string {
	how := "name its owner in user: of the compose file, or run there: sudo"
	if isRootlessPodman(os.DirFS("/")) {
		how = "run there: podman unshare"
	}
	return fmt.Sprintf("find the path SOURCE that %s has on the host, and %s chown -R %d SOURCE", path, how, user)
}

// singleID matches the line of a uid_map that maps only the user who runs the engine. An engine with root in an
// unprivileged LXC guest has shifted ids too, but in one range.
var singleID = lazy.Regexp(`(?m) 1$`)

// isRootlessPodman reports whether Podman runs the container without root. Its users then have other ids on the host.
func isRootlessPodman(root fs.FS) bool {
	_, err := fs.Stat(root, "run/.containerenv")
	ids, _ := fs.ReadFile(root, "proc/self/uid_map") // a kernel without that file shifts no ids
	return (err == nil || os.Getenv("container") == "podman") && singleID().Match(ids)
}

var loopback = lazy.Regexp(`(dial tcp|listens at) (127\.0\.0\.1|localhost|\[::1\]):`)

// AboutLoopback returns more advice for a problem in which a container has called its own loopback in vain, or else "".
func AboutLoopback(problem string) string {
	if !IsIsolated() || !loopback().MatchString(problem) {
		return ""
	}
	return "; in a container, localhost and 127.0.0.1 are the container itself (docs/docker.md)"
}
