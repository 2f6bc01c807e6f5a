package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
)

// binary is the path of holdmail, built as it ships except for machineRoot. The path tested is that of the
// same program with the race detector, if the tests run with it too.
var binary, tested string

// atExit are functions that run after the last test. They end what several tests
// share.
var atExit []func()

// build builds holdmail at path, with additional environment variables.
func build(path string, settings ...string) error {
	cmd := exec.Command("go", "build", "-buildvcs=false", "-ldflags", "-s -w -X '"+rootVariable+"="+machineRoot+"'",
		"-o", path, "github.com/holdmail/holdmail/cmd/holdmail")
	cmd.Env = append(os.Environ(), settings...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building holdmail: %w\n%s", err, out)
	}
	return nil
}

// watchSource reads the source folders of the program. The go command records what a
// test reads, and does not reuse a cached result after a change. It cannot see which
// files the compiler reads for the test.
var watchSource = sync.OnceFunc(func() {
	err := filepath.WalkDir("../../../..", func(path string, d fs.DirEntry, err error) error {
		if err == nil && (d.Name() == "node_modules" || d.Name() == ".git") {
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		panic(err) // the tests run in the source tree
	}
})
