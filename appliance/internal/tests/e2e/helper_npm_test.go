//go:build slow

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// installClients installs the npm packages of the lock file, unless they are
// installed.
func installClients(t testing.TB) {
	t.Helper()
	program(t, "node")
	program(t, "npm")
	if err := npmInstall(); err != nil {
		t.Fatal(err)
	}
}

// npmInstall runs once, whichever tests need it at the same time.
var npmInstall = sync.OnceValue(func() error { return npmInstallIn(".") })

// npmInstallIn installs the packages of the lock file in a folder, unless they are installed.
func npmInstallIn(folder string) error {
	lock, err := os.Stat(filepath.Join(folder, "package-lock.json"))
	if err != nil {
		return err
	}
	switch installed, err := os.Stat(filepath.Join(folder, "node_modules/.package-lock.json")); {
	case err == nil && !installed.ModTime().Before(lock.ModTime()):
		return nil
	case err != nil && !os.IsNotExist(err):
		return err
	}
	// The timeout only ends an npm that hangs. It needs half a minute of a processor, which it shares with all other tests.
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Minute)
	defer cancel()
	npm := exec.CommandContext(ctx, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund")
	npm.Dir = folder
	if out, err := npm.CombinedOutput(); err != nil {
		return fmt.Errorf("npm ci: %w\n%s", err, out)
	}
	return nil
}

// program returns the path of a program that the test needs.
func program(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("this test needs what .ci/prepare installs: %v", err)
	}
	return path
}
