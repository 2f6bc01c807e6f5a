package keyfile

import (
	"os/exec"
	"strings"
)

// machineID returns the hardware UUID. The sysctl kern.uuid would name the version of the kernel, not the Mac.
func machineID() string {
	listing, _ := exec.Command("/usr/sbin/ioreg", "-rd1", "-c", "IOPlatformExpertDevice").Output() // empty after an error
	_, rest, _ := strings.Cut(string(listing), `"IOPlatformUUID" = "`)
	id, _, _ := strings.Cut(rest, `"`)
	return strings.ReplaceAll(id, "-", "")
}
