package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The file is outside the tree, so Go refuses it any internal package.
func TestTheFirstProgramOfTheGoPage(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/go-api.md")
	if err != nil {
		t.Fatal(err)
	}
	_, program, _ := strings.Cut(string(page), "```go\n")
	program, _, _ = strings.Cut(program, "```")
	r, file := startRelay(t), filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(file, []byte(strings.Replace(program, "http://localhost:4236", r.URL, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	printed, err := exec.Command("go", "run", file).CombinedOutput()
	if err != nil || !regexp.MustCompile(`(?m)^fetched [-0-9a-f]{36}$`).Match(printed) {
		t.Errorf("the program ends with %v, and prints:\n%s", err, printed)
	}
}
