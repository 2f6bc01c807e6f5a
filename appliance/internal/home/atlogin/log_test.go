package atlogin_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/home/atlogin"
	"github.com/holdmail/holdmail/storage/durable"
)

// printTo prints a text, and then a last line on the standard error.
func printTo(t *testing.T, path, text string) {
	t.Helper()
	err := atlogin.Log(path).Capture(func() {
		fmt.Print(text)
		fmt.Fprint(os.Stderr, "the last line\n")
	})
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil || len(text) > atlogin.MaxLog {
		t.Fatalf("%s has %d bytes, %v; want at most %d", path, len(text), err, atlogin.MaxLog)
	}
	if file, err := os.Stat(path); err != nil || durable.Perm(file) != 0o600 {
		t.Errorf("%s is %v, %v; want it private", path, file, err)
	}
	return string(text)
}

func TestTheLogKeepsTheNewestOutputOfAllRuns(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "pull.log")
	printTo(t, path, "1\n")
	printTo(t, path, "2\n")
	if got := read(t, path); got != "1\nthe last line\n2\nthe last line\n" {
		t.Errorf("after two runs: %q", got)
	}
	printTo(t, path, strings.Repeat("x", atlogin.MaxLog*5/2))
	if got := read(t, path+".old") + read(t, path); len(got) < atlogin.MaxLog || strings.TrimLeft(got, "x") != "the last line\n" {
		t.Errorf("after much output: %d bytes, which begin with %.20q", len(got), got)
	}
}

func TestALogThatCannotBeRenamedStaysBounded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pull.log")
	if err := os.MkdirAll(filepath.Join(path+".old", "taken"), 0o700); err != nil {
		t.Fatal(err)
	}
	printTo(t, path, strings.Repeat("x", atlogin.MaxLog*3/2))
	if got := read(t, path); !strings.HasSuffix(got, "the last line\n") {
		t.Error("the last line is missing")
	}
}
