package installed

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheRowOfASettingSaysWhatIsSecret(t *testing.T) {
	for _, tt := range []struct {
		name, value    string
		masked, secret bool
	}{
		{"HOLDMAIL_ALERT_URL", "https://push.example/topic", true, true},
		{"HOLDMAIL_HEARTBEAT_URL", "https://beat.example/id", true, true},
		{"HOLDMAIL_ALERT_URL", "", true, false},
		{"ARCHON_REDIS_URL", "redis://host", true, false},
		{"ARCHON_REDIS_URL", ":word@host:6379", true, true},
		{"ARCHON_REDIS_URL", "/run/redis.sock?password=word", true, true},
		{"CONCH_RELAY_SETUP", "hm1.KEY.HASH", true, false},
		{"HOLDMAIL_ACME_EMAIL", "ann@example.org", false, false},
		{"OTHER", "ann@example.org", false, false},
	} {
		masked, secret := IsMasked(tt.name), IsSecret(tt.name, tt.value)
		if masked != tt.masked || secret != tt.secret {
			t.Errorf("%s=%s is masked %t, secret %t; want %t, %t", tt.name, tt.value, masked, secret, tt.masked, tt.secret)
		}
	}
}

func TestSettingsThatAreNotTextDoNotCountAsEmpty(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.env")
	if got, err := ReadVariables(path); len(got) > 0 || err != nil {
		t.Errorf("a missing file: %v, %v; want no variables", got, err)
	}
	if err := os.WriteFile(path, []byte("A\x00=\x00b\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	want := path + ": line 1 has a zero byte"
	if _, err := ReadVariables(path); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
