package wallettest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// WantNoPrinting fails the test if the source of its package names a standard stream, or a function that prints.
func WantNoPrinting(t *testing.T) {
	t.Helper()
	prints := regexp.MustCompile(`\b(os\.Std|fmt\.Print|notice\.Print|cli\.(Warn|Tell|Show|Hide|NewProgress)|(cli|wallet)\.IsTerminal|wallet\.(Warn|Print))\w*`)
	files, _ := filepath.Glob("*.go")
	if len(files) == 0 {
		t.Fatal("the package has no source files")
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if name := prints.Find(source); name != nil && !strings.HasSuffix(file, "_test.go") {
			t.Errorf("%s uses %s, want a notice for the front", file, name)
		}
	}
}
