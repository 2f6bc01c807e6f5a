//go:build slow

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// newMachine returns a command that runs a script as the first process of a machine with its own mounts and processes.
func newMachine(t testing.TB, script string) *exec.Cmd {
	return exec.CommandContext(t.Context(), "unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", script)
}

// TestAMachineDoesNotKeepADiskBusy unmounts each kind of disk while a machine has a copy of its mount. The end of
// the subtest fails, or hangs, if the copy stays.
func TestAMachineDoesNotKeepADiskBusy(t *testing.T) {
	t.Parallel()
	for name, mount := range map[string]func(testing.TB){
		"a recorded disk":  func(t testing.TB) { faultdisk.NewRecorded(t) },
		"a failing folder": func(t testing.TB) { faultdisk.NewFolder(t) },
		"an image":         func(t testing.TB) { faultdisk.Ext4(t) },
	} {
		machine := newMachine(t, "echo started; exec sleep infinity")
		t.Cleanup(func() { machine.Wait() }) // t.Context ends it
		t.Run(name, func(t *testing.T) {
			mount(t)
			out, err := machine.StdoutPipe()
			if err == nil {
				err = machine.Start()
			}
			if err == nil {
				_, err = fmt.Fscanln(out, new(string))
			}
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

// hideMounts starts this program again in a mount namespace of its own, if it runs as root. What the
// tests mount then ends with them, even if they are killed.
func hideMounts() error {
	const hidden = "HOLDMAIL_E2E_MOUNTS_HIDDEN"
	if os.Geteuid() != 0 {
		return nil
	}
	if os.Getenv(hidden) != "" {
		os.Unsetenv(hidden) // a relay warns of a setting that it does not know
		return outliveTests()
	}
	unshare, err := exec.LookPath("unshare")
	if err != nil {
		return fmt.Errorf("as root the tests need unshare, of the package util-linux: %w", err)
	}
	err = syscall.Exec(unshare, append([]string{unshare, "--mount", "--"}, os.Args...), append(os.Environ(), hidden+"=1"))
	return fmt.Errorf("starting the tests with unshare: %w", err)
}

// outliveTests starts a process that ends just after this one, and then unmounts what is left. This one
// could not: it would wait for the FUSE disks that it served itself.
func outliveTests() error {
	last := exec.Command("cat")
	input, err := last.StdinPipe()
	if err != nil {
		return err
	}
	atExit = append(atExit, func() { input.Close() }) // a killed process closes it, too
	return last.Start()
}
