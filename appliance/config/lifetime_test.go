package config

import (
	"strings"
	"testing"
)

func TestAShortLifetimeWithAnUnclearUnitGetsOnlyAWarning(t *testing.T) {
	for setting, want := range map[string]string{
		"HOLDMAIL_OWNER_TTL=30": "after 30 seconds", "HOLDMAIL_HOOK_TTL=3599": "after 3599 seconds",
		"HOLDMAIL_OPENPAYLOAD_TTL=1.5 m": "after 1.5 minutes", "ARCHON_DIDCOMM_MESSAGE_TTL_MS=12m": "write 12min",
		"HOLDMAIL_OWNER_TTL=30s": "", "HOLDMAIL_OWNER_TTL=12min": "", "HOLDMAIL_OWNER_TTL=60m": "", "HOLDMAIL_OWNER_TTL=1m30s": "",
		"ARCHON_DIDCOMM_MESSAGE_TTL_MS=30": "", "HOLDMAIL_ROUTE_TIMEOUT=12m": "",
	} {
		_, warnings, err := Load(NewFlags(), []string{"HOLDMAIL_DATA=/data", "HOLDMAIL_MAILBOXES=did:web:ann.example", setting})
		got := strings.Join(warnings, "\n")
		if err != nil || !strings.Contains(got, want) || strings.Contains(got, "30d") != (want != "") {
			t.Errorf("%s: got %q and %v, want %q", setting, got, err, want)
		}
		if name, value, _ := strings.Cut(setting, "="); CheckEntered(name, value) != nil {
			t.Errorf("config set refuses %s", setting)
		}
	}
	if err := CheckEntered("HOLDMAIL_OWNER_TTL", "1y"); err == nil || !strings.Contains(err.Error(), "365d") {
		t.Errorf("1y: got %v, want an error with the days of a year", err)
	}
}
