package backupcmd

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

func TestFlagsOfTheServiceAreSettingsOfItsBackup(t *testing.T) {
	other := filepath.Join(t.TempDir(), "other.env")
	if err := os.WriteFile(other, []byte("ARCHON_DIDCOMM_PORT=1\nHOLDMAIL_LOG_LEVEL=warn\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := wholeRelay{SettingsFile: "/etc/holdmail/holdmail.env", Settings: "HOLDMAIL_MAILBOXES=open\n"}
	shown := "{ path=/usr/bin/holdmail ; argv[]=/usr/bin/holdmail serve --mailboxes /etc/my family --port=${PORT} --env-file " + other + " ; ignore_errors=no ; pid=0 }"
	if err := r.addCommand(shown, installed.Variables{"PORT": "4300", relayfile.SettingsVariable: r.SettingsFile}); err != nil {
		t.Fatal(err)
	}
	want := []string{"ARCHON_DIDCOMM_PORT=4300", "HOLDMAIL_LOG_LEVEL=warn", "HOLDMAIL_MAILBOXES=/etc/my family", "PORT=4300"}
	if got := slices.Sorted(slices.Values(envfile.Variables(r.Settings))); !slices.Equal(got, want) {
		t.Errorf("the settings are %q, want %q", got, want)
	}
}

func TestTheRelayOfTheMachineNamesNoFileForRootToRead(t *testing.T) {
	r := wholeRelay{System: true, managed: true}
	r.addInForce([]control.Setting{
		{Name: "HOLDMAIL_ACME_CA", Value: "/root/secret", From: config.FromFlag},
		{Name: "HOLDMAIL_TLS_KEY", Value: "secret", From: config.FromFlag},
		{Name: "SSL_CERT_FILE", Value: "/root/secret", From: config.FromFlag},
		{Name: "HOLDMAIL_MAILBOXES", Value: "did:web:ann.example", From: config.FromFlag},
	})
	if want := "HOLDMAIL_MAILBOXES=did:web:ann.example\n"; r.Settings != want || !slices.Equal(r.Unknown, []string{"HOLDMAIL_ACME_CA", "HOLDMAIL_TLS_KEY"}) {
		t.Errorf("the settings are %q and lack %q, want %q and the two files", r.Settings, r.Unknown, want)
	}
}

func TestOverridingUnknownVariablesGrowsLikeTheirNumber(t *testing.T) {
	cost := func(n int) uint64 {
		first, second := installed.Variables{}, installed.Variables{}
		for i := range n {
			name := fmt.Sprint("OTHER_", i)
			first[name], second[name] = "1", "2"
		}
		r := wholeRelay{Settings: recovery.AddVariables("", first)}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r.set(second)
		runtime.ReadMemStats(&after)
		if !maps.Equal(installed.FileVariables(r.Settings), second) {
			t.Errorf("not all of %d variables have their second value", n)
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := cost(200), cost(2000); many > 30*few {
		t.Errorf("200 allocate %d bytes, and 2,000 allocate %d; want about ten times as much", few, many)
	}
}

func TestABackupHasTheFullPathOfTheMail(t *testing.T) {
	r := newStoppedRelay(t)
	t.Setenv("HOME", r.folder)
	r.settings.EnvFile = filepath.Join(r.folder, ".config/holdmail/holdmail.env")
	put(t, r.settings.EnvFile, "HOLDMAIL_DATA=~/mail\n")
	relay, err := findWhole(t.Context(), r.settings, "")
	if got, want := installed.FileVariables(relay.Settings)["HOLDMAIL_DATA"], filepath.Join(r.folder, "mail"); got != want || err != nil {
		t.Errorf("the data folder is %q, %v; want %s", got, err, want)
	}
}
