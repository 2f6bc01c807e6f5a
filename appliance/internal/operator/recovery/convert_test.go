package recovery

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
)

func TestSettingsThatAreNotTextComeBackFromTheOwnersCopy(t *testing.T) {
	folder := t.TempDir()
	relay := Relay{SettingsFile: filepath.Join(folder, "holdmail.env"), Config: config.Config{DataFolder: folder}}
	const text = "ARCHON_DIDCOMM_PORT=4300\nLD_PRELOAD=x\n"
	wide := strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	backup := Content{Files: wholebackup.Files{settingsEntry: []byte(wide)}}
	refusal := func(backup Content) *SettingsNotText {
		t.Helper()
		_, err := relay.Plan(backup)
		refused, ok := errors.AsType[*SettingsNotText](err)
		if !ok {
			t.Fatalf("got %v, want settings that are not text", err)
		}
		return refused
	}
	first := refusal(backup)
	if err := first.SetAside(); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(first.Copy); string(got) != wide || err != nil {
		t.Fatalf("the copy is %q, %v; want %q", got, err, wide)
	}
	for _, converted := range []string{"", text} {
		refusal(backup) // the copy is still not text, or empty
		if err := os.WriteFile(first.Copy, []byte(converted), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p, err := relay.Plan(backup)
	if err != nil || !strings.Contains(p.Settings, "ARCHON_DIDCOMM_PORT=4300\n") || strings.Contains(p.Settings, "LD_PRELOAD") {
		t.Errorf("the settings are %q, %v; want the port, and nothing that runs code", p.Settings, err)
	}
	refusal(Content{Files: wholebackup.Files{settingsEntry: []byte(wide + "\n\x00")}}) // another backup
}
