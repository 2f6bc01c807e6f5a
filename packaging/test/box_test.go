//go:build box

// Package test installs and runs the relay on real Debian systems, which debian-box boots
// in a moment. Its tests need root, and have the build tag box. Most also have the tag long.
package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// releases returns the Debian releases to test on. Systemd knows RestartSteps only on the second.
func releases() []string { return sized([]string{"bookworm"}, []string{"bookworm", "trixie"}) }

// onEachRelease runs a test on a fresh box of each release.
func onEachRelease(t *testing.T, test func(*testing.T, box)) {
	t.Parallel()
	for _, release := range releases() {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			test(t, boot(t, release))
		})
	}
}

// box is a running Debian.
type box struct {
	release string
	folder  string
	dist    string // the release, which the box can read at the same path
}

// boot boots a Debian with some packages. The test's end shuts it down.
func boot(t *testing.T, release string, packages ...string) box {
	t.Helper()
	return bootWith(t, release, nil, packages)
}

// bootWith is like boot, and lets the box read folders of this machine, each given as PATH:INSIDE.
func bootWith(t *testing.T, release string, folders, packages []string) box {
	t.Helper()
	dist, err := filepath.Abs("../../dist")
	if err != nil {
		t.Fatal(err)
	}
	b := box{release: release, folder: filepath.Join(t.TempDir(), "box"), dist: dist}
	t.Cleanup(func() {
		if out, err := exec.Command("./debian-box", "down", b.folder).CombinedOutput(); err != nil {
			t.Errorf("shutting the box down: %v\n%s", err, out)
		}
	})
	args := []string{"up"}
	for _, path := range append(folders, dist, "/bin/busybox") {
		args = append(args, "--bind", path)
	}
	up := exec.CommandContext(t.Context(), "./debian-box", append(append(args, b.folder), packages...)...)
	up.Env = append(os.Environ(), "DEBIAN_BOX_RELEASE="+release)
	if out, err := up.CombinedOutput(); err != nil {
		t.Fatalf("booting %s: %v\n%s", release, err, out)
	}
	return b
}

// path returns the path at which this machine sees a file of the box.
func (b box) path(name string) string { return filepath.Join(b.folder, "root", name) }

// write writes a file in the box, and makes its folder.
func (b box) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(b.path(name)), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(b.path(name), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// try runs a shell script in the box as root, and returns what it printed. DIST is the folder
// of the release, and HOLDMAIL_RELEASES the URL at which serve serves it.
func (b box) try(t *testing.T, script string) (string, error) {
	t.Helper()
	return b.script(t, script)
}

// runAs runs a script in a login session of a user, which must succeed.
func (b box) runAs(t *testing.T, user, script string) string {
	t.Helper()
	out, err := b.script(t, script, "--user", user)
	if err != nil {
		t.Fatalf("%s: %s: %v\n%s", b.release, script, err, out)
	}
	return out
}

func (b box) script(t *testing.T, script string, options ...string) (string, error) {
	t.Helper()
	args := append(append([]string{"run"}, options...), b.folder, "env", "DIST="+b.dist, "HOLDMAIL_RELEASES=http://127.0.0.1", "sh", "-euc", script)
	out, err := exec.CommandContext(t.Context(), "./debian-box", args...).CombinedOutput()
	return string(out), err
}

// run is like try, and ends the test if the script fails.
func (b box) run(t *testing.T, script string) string {
	t.Helper()
	out, err := b.try(t, script)
	if err != nil {
		t.Fatalf("%s: %s: %v\n%s", b.release, script, err, out)
	}
	return out
}

// fails runs a script that must fail with want in its output.
func (b box) fails(t *testing.T, script, want string) {
	t.Helper()
	out, err := b.try(t, script)
	if err == nil || !strings.Contains(out, want) {
		t.Errorf("%s: %s: %v; want an error with %q\n%s", b.release, script, err, want, out)
	}
}

// await repeats a script until it succeeds.
func (b box) await(t *testing.T, limit time.Duration, script string) {
	t.Helper()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for deadline := time.Now().Add(limit); ; <-tick.C {
		late := time.Now().After(deadline) // before the try, which may itself take long
		out, err := b.try(t, script)
		if err == nil {
			return
		}
		if late {
			t.Fatalf("%s: not within %v: %s: %v\n%s\n%s", b.release, limit, script, err, out, b.log(t))
		}
	}
}

// log returns the end of the relay's log.
func (b box) log(t *testing.T) string {
	t.Helper()
	return b.run(t, "journalctl --no-pager --quiet --lines 20 --unit holdmail")
}
