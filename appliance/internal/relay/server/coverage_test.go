//go:build long

package server

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/holdmail/holdmail"

// This package only assembles the relay. The test measures which files run for a call: a closure
// that is defined here but called for each request would show up as a file of this package.
func TestNoCodeOfThisPackageRunsForACall(t *testing.T) {
	folder := t.TempDir()
	runGo(t, "run", "-cover", "-covermode=atomic", "-coverpkg="+module+"/...", "./testdata/calls", folder)
	for call, methods := range map[string]map[string]string{
		"deposit": {"appliance/internal/relay/api/didcomm": "API) deposit(", "appliance/internal/relay/mailbox": "Service) Deposit(", "storage/bolt": "Mailbox) Add("},
		"fetch":   {"appliance/internal/relay/api/didcomm": "API) fetch(", "appliance/internal/relay/mailbox": "Service) Fetch(", "storage/bolt": "Mailbox) List("},
	} {
		files := coveredFiles(t, filepath.Join(folder, call))
		for _, file := range files {
			if path.Dir(file) == "appliance/internal/relay/server" {
				t.Errorf("%s runs for a %s: move that code to the package below that it belongs to", file, call)
			}
		}
		for p, method := range methods {
			if !slices.ContainsFunc(files, func(file string) bool { return path.Dir(file) == p && strings.Contains(read(t, file), method) }) {
				t.Errorf("the file of %s with %q does not run for a %s: the measurement is wrong", p, method, call)
			}
		}
	}
}

// coveredFiles returns the files of this module that ran, according to the coverage in folder.
func coveredFiles(t testing.TB, folder string) (files []string) {
	t.Helper()
	profile := filepath.Join(folder, "profile")
	runGo(t, "tool", "covdata", "textfmt", "-i="+folder, "-o="+profile)
	text, err := os.ReadFile(profile)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) { // such as "FILE:12.3,14.5 2 1", which ends with the count
		file, block, ok := strings.Cut(strings.TrimPrefix(line, module+"/"), ":")
		if ok && file != "mode" && !strings.HasSuffix(block, " 0\n") {
			files = append(files, file)
		}
	}
	return slices.Compact(files)
}

func runGo(t testing.TB, args ...string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "go", args...)
	command.Env = append(os.Environ(), "GOCOVERDIR="+t.TempDir()) // the coverage of the whole run goes there
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, output)
	}
}
