package backupstate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdmail/holdmail/appliance/status"
)

type result = status.BackupResult

func add(t testing.TB, r *Results, runs ...result) {
	t.Helper()
	for _, run := range runs {
		if err := r.Add(run); err != nil {
			t.Fatal(err)
		}
	}
}

func wantSaved(t testing.TB, folder string, want ...result) {
	t.Helper()
	if diff := cmp.Diff(want, (&Results{Folder: folder}).All()); diff != "" {
		t.Errorf("saved results (-want +got):\n%s", diff)
	}
}

func TestOnlyASuccessOfItsKindEndsAFailure(t *testing.T) {
	r, next, late := &Results{Folder: t.TempDir()}, night.AddDate(0, 0, 1), night.AddDate(0, 0, 3)
	add(t, r, result{Kind: status.NightlyBackup, Failed: night, Cause: "no disk"}, result{Kind: status.WholeBackup, Succeeded: night},
		result{Kind: status.WholeBackup, Succeeded: next}, result{Kind: status.NightlyBackup, Interrupted: next})
	wantSaved(t, r.Folder, result{Kind: status.NightlyBackup, Failed: night, Cause: "no disk", Interrupted: next},
		result{Kind: status.WholeBackup, Succeeded: next, DailySince: night})
	add(t, r, result{Kind: status.NightlyBackup, Succeeded: late}, result{Kind: status.WholeBackup, Succeeded: late})
	wantSaved(t, r.Folder, result{Kind: status.NightlyBackup, Succeeded: late, DailySince: late},
		result{Kind: status.WholeBackup, Succeeded: late, DailySince: late})
	if err := r.Add(result{Kind: "other", Failed: night}); err == nil {
		t.Error("Add accepts an unknown kind")
	}
}

func TestAResultWaitsUntilItCanBeWritten(t *testing.T) {
	r, failure := &Results{Folder: filepath.Join(t.TempDir(), "missing")}, result{Kind: status.WholeBackup, Failed: night}
	add(t, r, failure)
	wantSaved(t, r.Folder)
	if got := r.All(); len(got) != 1 {
		t.Errorf("All = %+v, want the failure", got)
	}
	if err := os.Mkdir(r.Folder, 0o700); err != nil {
		t.Fatal(err)
	}
	r.All()
	wantSaved(t, r.Folder, failure)
}

func TestACauseIsShortAndHasNoSecret(t *testing.T) {
	for text, want := range map[string]string{
		"there is no folder /mnt/usb: mount it\nmore": "there is no folder /mnt/usb: mount it",
		"no folder age-secret-key-1TCX89: create it":  "no folder ...: create it",
		"open /root/sftp:/ann:password@nas failed":    "open /root/... failed",
		`line 3: "TOKEN=a \" b" for did:key:z6Mk`:     "line 3: ... for ...",
		"x" + strings.Repeat("é", 500):                "x" + strings.Repeat("é", 119) + "...",
	} {
		if got := shownCause(text); got != want {
			t.Errorf("shownCause(%q) = %q, want %q", text, got, want)
		}
	}
}
