package homecmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/home/upgrade"
)

func TestAnOldProgramGetsAHintThatIsNoProblem(t *testing.T) {
	for _, dismiss := range []bool{false, true} {
		if err := wantHint(t, Doctor{Dismiss: dismiss}, false); err != nil {
			t.Errorf("with --dismiss=%t: %v", dismiss, err)
		}
	}
}

func TestAComputerWithoutWebhooksGetsTheHintToo(t *testing.T) {
	var d Doctor
	d.Key = filepath.Join(t.TempDir(), "relay.json")
	if err := wantHint(t, d, true); err == nil || !strings.Contains(err.Error(), "does not fetch webhooks") {
		t.Errorf("got %v, want an error that says that this computer does not fetch webhooks", err)
	}
}

// wantHint checks that the report of an old program has the hint, and returns the error of the report.
func wantHint(t *testing.T, d Doctor, home bool) error {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	stdout := os.Stdout
	os.Stdout = file
	errReport := d.Report(t.Context(), home, nil, upgrade.Linked{Version: "v1.0.0", CommitTime: "1000000000"})
	os.Stdout = stdout
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(file.Name())
	if want := "hint  this version of holdmail is from 2001-09-09"; err != nil || !strings.Contains(string(got), want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	return errReport
}
