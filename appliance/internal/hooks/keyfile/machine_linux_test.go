package keyfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTheFirstFileThatExistsHasTheMachineID(t *testing.T) {
	file := filepath.Join(t.TempDir(), "machine-id")
	if err := os.WriteFile(file, []byte("id"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := firstText(file+"-missing", file); got != "id" {
		t.Errorf("got %q, want id", got)
	}
}
