package backupcmd

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
)

func TestAFailedChangeSaysWhereTheNightlyBackupsGo(t *testing.T) {
	fakeService(t, "test $1 != enable")              // the cause of the failed change may remain
	ended, cancel := context.WithCancel(t.Context()) // the owner may have interrupted the change
	cancel()
	file := installed.Path(recovery.NightlyFile)
	if err := os.MkdirAll(filepath.Join(file, "obstacle"), 0o700); err != nil {
		t.Fatal(err)
	}
	n := recovery.Nightly{Folder: "/mnt/old"}
	if err := returnToFolder(ended, n); !strings.HasPrefix(err.Error(), "cannot switch the nightly backups back to /mnt/old") {
		t.Errorf("if the settings cannot be saved, the error is %q", err)
	}
	if err := os.RemoveAll(file); err != nil {
		t.Fatal(err)
	}
	if err := returnToFolder(ended, n); err.Error() != "the nightly backups still go to /mnt/old" {
		t.Errorf("if the settings are saved, the error is %q", err)
	}
}

func TestAFailedSetUpSaysWhetherItsKeyStays(t *testing.T) {
	fakeService(t, "")
	old, errOld := wholebackup.NewRecoveryKey()
	shown, errShown := wholebackup.NewRecoveryKey()
	if errOld != nil || errShown != nil {
		t.Fatal(errOld, errShown)
	}
	made := []wholebackup.RecoveryKey{shown}
	if got := (NightlyFlags{}).keyAfterFailure(made); !strings.Contains(got, "was not saved") {
		t.Errorf("without a file of keys: got %q", got)
	}
	for _, tt := range []struct {
		name   string
		newKey bool
		made   []wholebackup.RecoveryKey
		saved  wholebackup.PublicKey
		want   string
	}{
		{"the old key is kept", false, nil, old.Public(), "does not change"},
		{"the first key is saved", false, made, shown.Public(), "does not change"},
		{"a new key is saved", true, made, shown.Public(), "leave out --new-key"},
		{"a new key is not saved", true, made, old.Public(), "was not saved"},
	} {
		if err := (recovery.Nightly{Keys: []wholebackup.PublicKey{tt.saved}}).Save(); err != nil {
			t.Fatal(err)
		}
		if got := (NightlyFlags{NewKey: tt.newKey}).keyAfterFailure(tt.made); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
