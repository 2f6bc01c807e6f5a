package recovery

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestSecretsStayOutOfAnUnencryptedBackup(t *testing.T) {
	for name, value := range map[string]string{
		"HOLDMAIL_ALERT_URL":     "https://push.example/topic",
		"HOLDMAIL_HEARTBEAT_URL": "https://push.example/topic",
		"ARCHON_REDIS_URL":       ":word@host:6379",
	} {
		settings := name + "=" + value + "\n"
		if public, omitted := settingsWithoutSecrets(settings); public != "" || !slices.Equal(omitted, []string{name}) || !hasPassword(settings) {
			t.Errorf("%s: public %q, omitted %q, private file %t; want it omitted, and a private file", name, public, omitted, hasPassword(settings))
		}
	}
}

func TestOwnersThatAreNotTextAreNotSavedAsAnEmptyList(t *testing.T) {
	var r Relay
	r.Config.DataFolder = t.TempDir()
	path := filepath.Join(t.TempDir(), "owners")
	r.Config.Mailboxes.File = path
	if err := os.WriteFile(path, []byte("*\x00\n\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	backup, err := r.Gather(false)
	_, saved := backup.Files["files/owners"]
	if want := path + ": line 1 has a zero byte"; saved || err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("saved %t, %v; want no list, and %q", saved, err, want)
	}
}
