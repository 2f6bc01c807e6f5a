package config

import (
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

const day = 24 * time.Hour

func TestALifetimeThatMayMeanMonthsIsRefusedWhenEnteredAndMonthsWhenStored(t *testing.T) {
	for name, field := range map[string]func(Config) time.Duration{
		"ARCHON_DIDCOMM_MESSAGE_TTL_MS": func(c Config) time.Duration { return c.MessageTTL },
		"HOLDMAIL_OWNER_TTL":            func(c Config) time.Duration { return c.OwnerTTL },
		"HOLDMAIL_HOOK_TTL":             func(c Config) time.Duration { return c.Webhook.TTL },
		"HOLDMAIL_OPENPAYLOAD_TTL":      func(c Config) time.Duration { return c.OpenPayload.TTL },
	} {
		const advice = "write 6min or 180d"
		if err := CheckEntered(name, "6m"); err == nil || !strings.HasSuffix(err.Error(), advice) {
			t.Errorf("%s: entering 6m gives %v, want an error that ends with %q", name, err, advice)
		}
		file, err := envfile.Parse("holdmail.env", []byte(name+"=6m\n"))
		if err != nil {
			t.Fatal(err)
		}
		environ := []string{"HOLDMAIL_DATA=/data", "HOLDMAIL_MAILBOXES=did:web:ann.example"}
		for source, s := range map[string]Sources{"file": {Environ: environ, File: file}, "environment": {Environ: append(environ, name+"=6m")}} {
			loaded, err := s.Load()
			said := strings.Join(append(loaded.Problems, loaded.Warnings...), "\n")
			if got := field(loaded.Config); err != nil || got != 180*day || strings.Count(said, advice+"; until then it counts as months") != 1 {
				t.Errorf("%s=6m in the %s: got %v, %v and %q; want 180 days and one report", name, source, got, err, said)
			}
		}
	}
}

func TestOtherDurationsKeepTheirMinutes(t *testing.T) {
	c, warnings, err := Load(NewFlags(), []string{"HOLDMAIL_DATA=/data", "HOLDMAIL_ROUTE_TIMEOUT=6m", "HOLDMAIL_HOOK_TTL=25m"})
	if err != nil || len(warnings) > 0 || c.RouteTimeout != 6*time.Minute || c.Webhook.TTL != 25*time.Minute {
		t.Errorf("got %v and %v with %q, %v; want 6 and 25 minutes", c.RouteTimeout, c.Webhook.TTL, warnings, err)
	}
}

func TestAShortLifetimeWithoutAUnitGetsAWarning(t *testing.T) {
	for setting, want := range map[string]string{
		"HOLDMAIL_OWNER_TTL=30": "after 30 seconds", "HOLDMAIL_HOOK_TTL=3599": "after 3599 seconds",
		"HOLDMAIL_OWNER_TTL=30s": "", "HOLDMAIL_OWNER_TTL=12min": "", "HOLDMAIL_OWNER_TTL=3600": "", "ARCHON_DIDCOMM_MESSAGE_TTL_MS=30": "",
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
