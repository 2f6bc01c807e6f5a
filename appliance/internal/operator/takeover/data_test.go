package takeover

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

func TestFilesOfPullStayBehind(t *testing.T) {
	for _, name := range []string{"pull-ledger.db", "pull-status.json", "pull-alerts.json", "pull-dismissed.json"} {
		if !staysBehind(name) {
			t.Errorf("%s is copied to the machine's service", name)
		}
	}
}

func TestNeededFilesAreCopied(t *testing.T) {
	for _, f := range relayfile.All() {
		if f.Needed && staysBehind(f.Name) {
			t.Errorf("%s is not copied to the machine's service", f.Name)
		}
	}
}

func TestOldFolderIsNeededOnlyByPull(t *testing.T) {
	folder := t.TempDir()
	for _, step := range []struct{ file, want string }{
		{config.DatabaseName, "is not used any more"},
		{"pull-ledger.db", "keep the old data folder"},
	} {
		if err := os.WriteFile(filepath.Join(folder, step.file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := oldFolderNote(folder); !strings.Contains(got, step.want) {
			t.Errorf("with %s, the note is %q; want %q in it", step.file, got, step.want)
		}
	}
}
