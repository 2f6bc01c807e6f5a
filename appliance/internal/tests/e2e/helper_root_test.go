package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// rootVariable is the variable that the linker sets to machineRoot.
const rootVariable = "github.com/holdmail/holdmail/appliance/internal/cli/installed.Root"

// machineRoot stands for / when a program that the tests have built looks for the relay of the machine. All tests share
// it, so a parallel test may write there only in a mount namespace of its own.
var machineRoot string

// makeMachineRoot creates machineRoot, and gives the tests a home folder in it.
func makeMachineRoot() (err error) {
	machineRoot, err = os.MkdirTemp("", "holdmail-root-")
	if err != nil {
		return err
	}
	if err := os.Chmod(machineRoot, 0o755); err != nil { // some tests run commands as other users
		return err
	}
	if err := keepToolSettings(); err != nil {
		return err
	}
	// These lead to the relay of the user who runs the tests.
	for _, name := range []string{"XDG_CONFIG_HOME", "XDG_STATE_HOME", "RUNTIME_DIRECTORY", "STATE_DIRECTORY", "HOLDMAIL_ENV_FILE", "HOLDMAIL_DATA", "HOLDMAIL_CONTROL"} {
		os.Unsetenv(name)
	}
	home := filepath.Join(machineRoot, "home")
	os.Setenv("HOME", home)
	return os.Mkdir(home, 0o755)
}

// keepToolSettings lets go, npm and git find their settings and caches after HOME has changed.
func keepToolSettings() error {
	names := []string{"GOENV", "GOCACHE", "GOMODCACHE", "GOPATH"}
	out, err := exec.Command("go", append([]string{"env"}, names...)...).Output()
	if err != nil {
		return fmt.Errorf("go env: %w", err)
	}
	values := strings.Split(string(out), "\n")
	for i, name := range names {
		os.Setenv(name, values[i])
	}
	for name, file := range map[string]string{"NPM_CONFIG_USERCONFIG": ".npmrc", "NPM_CONFIG_CACHE": ".npm", "GIT_CONFIG_GLOBAL": ".gitconfig"} {
		if os.Getenv(name) == "" {
			os.Setenv(name, filepath.Join(os.Getenv("HOME"), file))
		}
	}
	return nil
}

// checkNoRelayInstalled returns an error if this machine has a relay. Call it before running a program that was built
// without machineRoot, such as an earlier version.
func checkNoRelayInstalled() error {
	for _, path := range []string{"/etc/holdmail", "/run/holdmail", "/var/lib/holdmail"} {
		if _, err := os.Lstat(path); err == nil {
			return fmt.Errorf("%s exists, and another build of holdmail would use that relay: compare versions on a machine without one", path)
		}
	}
	return nil
}
