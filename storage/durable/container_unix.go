//go:build unix

package durable

import (
	"os"
	"slices"
)

// hasGroup reports whether the program runs in a container, and is a member of a group.
func hasGroup(gid int) bool {
	program, _ := os.Executable() // "" after an error
	others, _ := os.Getgroups()   // nil after an error
	return (program == "/holdmail" || inOtherImage()) && (gid == os.Getegid() || slices.Contains(others, gid))
}

// inOtherImage reports whether the program runs in an image that a user has built for it. HOLDMAIL_DATA tells that from a
// container in which people work.
func inOtherImage() bool {
	_, errDocker := os.Stat("/.dockerenv")
	_, errPodman := os.Stat("/run/.containerenv")
	return os.Getenv("HOLDMAIL_DATA") != "" && (errDocker == nil || errPodman == nil || os.Getenv("KUBERNETES_SERVICE_HOST") != "")
}
