package installed

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheRowOfASettingSaysWhatIsSecret(t *testing.T) {
	for _, tt := range []struct {
		name, value             string
		masked, secret, private bool
	}{
		{"HOLDMAIL_ALERT_URL", "https://push.example/topic", true, true, true},
		{"HOLDMAIL_HEARTBEAT_URL", "https://beat.example/id", true, true, true},
		{"HOLDMAIL_ALERT_URL", "", true, false, false},
		{"ARCHON_REDIS_URL", "redis://host", true, false, false},
		{"ARCHON_REDIS_URL", ":word@host:6379", true, true, true},
		{"ARCHON_REDIS_URL", "/run/redis.sock?password=word", true, true, true},
		{"CONCH_RELAY_SETUP", "hm1.KEY.HASH", true, false, true},
		{"HOLDMAIL_ACME_EMAIL", "ann@example.org", false, false, false},
		{"OTHER", "ann@example.org", false, false, false},
	} {
		masked, secret, private := IsMasked(tt.name), IsSecret(tt.name, tt.value), IsPrivate(tt.name, tt.value)
		if masked != tt.masked || secret != tt.secret || private != tt.private {
			t.Errorf("%s=%s is masked %t, secret %t, private %t; want %t, %t, %t", tt.name, tt.value, masked, secret, private, tt.masked, tt.secret, tt.private)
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
