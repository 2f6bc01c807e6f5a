//go:build long || (slow && load)

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// buildCommit builds holdmail from a commit of this repository, and returns the path of the binary.
func buildCommit(t testing.TB, commit, ldflags string) string {
	t.Helper()
	folder := t.TempDir()
	mustRun(t, exec.Command("git", "-C", "../../../..", "archive", "--output", filepath.Join(folder, "source.tar"), "--end-of-options", commit))
	mustRun(t, exec.Command("tar", "-C", folder, "-xf", filepath.Join(folder, "source.tar")))
	mustRun(t, exec.Command("env", "CGO_ENABLED=0", "go", "-C", folder, "build", "-buildvcs=false", "-ldflags="+ldflags, "-o", "program", "./cmd/holdmail"))
	return filepath.Join(folder, "program")
}
