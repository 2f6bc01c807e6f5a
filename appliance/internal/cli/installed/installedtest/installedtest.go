// Package installedtest keeps unit tests away from the relay of the machine and of the user who runs them.
//
// It installs no relay: a test writes the files that it needs below installed.Root.
package installedtest

import (
	"log"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/testenv"
)

// Main runs the tests of a package with an empty folder as installed.Root, with HOME in that folder, and without the
// caller's settings. Call it from TestMain.
func Main(m *testing.M) {
	root, err := os.MkdirTemp("", "holdmail-root-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(root)
	setRoot(root)
	SetHome(func(name, value string) { os.Setenv(name, value) }, filepath.Join(root, "home"))
	for _, name := range []string{"XDG_CONFIG_HOME", "XDG_STATE_HOME", "RUNTIME_DIRECTORY", "STATE_DIRECTORY"} {
		os.Unsetenv(name)
	}
	testenv.Main(m)
}

// SetHome makes a folder the user's home on each system, with setenv such as testing.T.Setenv.
func SetHome(setenv func(name, value string), home string) {
	setenv("HOME", home)
	setenv("USERPROFILE", home)
	setenv("LocalAppData", filepath.Join(home, "AppData", "Local"))
}
