package backupcmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMigrateAlwaysCountsTheRecordsOfOpenPayload(t *testing.T) {
	out, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	if err != nil {
		t.Fatal(err)
	}
	stdout := os.Stdout
	os.Stdout = out
	Migrate{}.print(migrated{}, place{}, place{})
	os.Stdout = stdout
	text, err := os.ReadFile(out.Name())
	if err := errors.Join(err, out.Close()); err != nil || !strings.Contains(string(text), "records of OpenPayload: 0\n") {
		t.Errorf("migrate prints %q, %v; want the count", text, err)
	}
}
