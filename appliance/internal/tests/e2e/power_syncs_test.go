//go:build long

package e2e

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// TestPowerCutsFindAMissingSync removes one of the two syncs of a commit from the relay. The check of
// TestPowerCuts must then fail soon.
func TestPowerCutsFindAMissingSync(t *testing.T) {
	t.Parallel()
	for n, name := range []string{"of the pages", "of the meta page"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPoweredRelay(t, buildWithoutSync(t, n))
			p.live(t, 8<<20)
			p.mustFailAfterACut(t, uint64(n))
		})
	}
}

// TestPowerCutsFindAMissingSyncOfTheLog does the same for the redo log and TestPowerCutsWithSmallChanges.
func TestPowerCutsFindAMissingSyncOfTheLog(t *testing.T) {
	t.Parallel()
	p := newPoweredRelay(t, buildWithoutLogSync(t))
	p.liveOnSmallChanges(t, 2)
	p.mustFailAfterACut(t, 0)
}

func (p *poweredRelay) mustFailAfterACut(t *testing.T, seed uint64) {
	t.Helper()
	rnd := rand.New(rand.NewPCG(1, seed))
	c := faultdisk.NewCutter(p.disk)
	const cuts = 100
	for i, at := range c.Moments(rnd, cuts, 0, c.End()) {
		content := c.Cut(at, rnd)
		if failures := try(t, func(t testing.TB) { p.checkAfter(t, at, content) }); len(failures) > 0 {
			t.Logf("found by power cut %d: %.300s", i+1, failures[0])
			return
		}
	}
	t.Errorf("%d power cuts have not found the missing sync", cuts)
}

// buildWithoutLogSync builds a relay that does not sync the records of its redo log, and returns the path of the binary.
func buildWithoutLogSync(t testing.TB) string {
	t.Helper()
	const sync = "unix.Fdatasync(int(f.dbFile.Fd()))"
	source := filepath.Join(filepath.Dir(goOutput(t, "env", "GOMOD")), "storage", "bolt", "internal", "file", "logwriter.go")
	text, err := os.ReadFile(source)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(text), sync); n != 1 {
		t.Fatalf("%s has %d syncs, want 1", source, n)
	}
	folder := t.TempDir()
	changed, overlay, program := filepath.Join(folder, "logwriter.go"), filepath.Join(folder, "overlay.json"), filepath.Join(folder, "holdmail")
	if err := errors.Join(
		os.WriteFile(changed, []byte(strings.Replace(string(text), sync, "unix.Fstat(int(f.dbFile.Fd()), new(unix.Stat_t))", 1)), 0o600),
		os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, source, changed), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	if err := build(program, "CGO_ENABLED=0", "GOFLAGS=-overlay="+overlay+" "+os.Getenv("GOFLAGS")); err != nil {
		t.Fatal(err)
	}
	return program
}

// buildWithoutSync builds a relay whose commits lack the n-th sync, and returns the path of the binary.
func buildWithoutSync(t testing.TB, n int) string {
	t.Helper()
	const module, sync = "go.etcd.io/bbolt", "err := fdatasync(tx.db); err != nil"
	folder := t.TempDir()
	source, modfile := filepath.Join(folder, "bbolt"), filepath.Join(folder, "go.mod")
	command(t, "cp", "-r", goOutput(t, "list", "-m", "-f", "{{.Dir}}", module), source)
	command(t, "chmod", "-R", "u+w", source)
	commit := filepath.Join(source, "tx.go")
	text, err := os.ReadFile(commit)
	if err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(string(text), sync)
	if len(parts) != 3 {
		t.Fatalf("a commit of bbolt has %d syncs, want 2", len(parts)-1)
	}
	parts[n] += "err := error(nil); err != nil" + parts[n+1]
	parts = append(parts[:n+1], parts[n+2:]...)
	if err := os.WriteFile(commit, []byte(strings.Join(parts, sync)), 0o600); err != nil {
		t.Fatal(err)
	}
	own := filepath.Dir(goOutput(t, "env", "GOMOD"))
	command(t, "cp", filepath.Join(own, "go.mod"), filepath.Join(own, "go.sum"), folder)
	command(t, "go", "mod", "edit", "-replace", module+"="+source, modfile)
	program := filepath.Join(folder, "holdmail")
	if err := build(program, "CGO_ENABLED=0", "GOFLAGS=-modfile="+modfile+" "+os.Getenv("GOFLAGS")); err != nil {
		t.Fatal(err)
	}
	return program
}

// goOutput returns the output of a go command.
func goOutput(t testing.TB, args ...string) string {
	t.Helper()
	out, err := exec.Command("go", args...).Output()
	if err != nil {
		t.Fatalf("go %s: %v", strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out))
}
