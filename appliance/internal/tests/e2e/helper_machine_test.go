//go:build slow

package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// newMachine returns a command that runs a script as the first process of a machine with its own mounts and processes.
//
// The machine gets a copy of all mounts, and a disk is busy as long as anybody has it mounted. Its mounts are therefore
// slaves: what a test unmounts disappears there, too.
func newMachine(t testing.TB, script string) *exec.Cmd {
	return exec.CommandContext(t.Context(), "unshare", "--mount", "--propagation", "slave",
		"--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", script)
}

// shareMounts makes machines see what the tests mount and unmount.
func shareMounts() error {
	if err := unix.Mount("none", "/", "", unix.MS_REC|unix.MS_SHARED, ""); err != nil {
		return fmt.Errorf("sharing the mounts with machines: %w", err)
	}
	return nil
}

// TestAMachineDoesNotKeepADiskBusy unmounts a disk while a machine runs that was started after it was mounted.
func TestAMachineDoesNotKeepADiskBusy(t *testing.T) {
	t.Parallel()
	failures := try(t, func(disk testing.TB) {
		faultdisk.NewRecorded(disk)
		machine := newMachine(t, "echo started; exec sleep infinity")
		out, err := machine.StdoutPipe()
		if err == nil {
			err = machine.Start()
		}
		if err != nil {
			t.Error(err)
			return
		}
		t.Cleanup(func() { machine.Wait() }) // t.Context ends it
		if _, err := fmt.Fscanln(out, new(string)); err != nil {
			t.Error(err)
		}
	})
	if len(failures) > 0 {
		t.Error(failures)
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
		return errors.Join(shareMounts(), outliveTests())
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
