//go:build linux

package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// Only the relay has these settings.

func TestSecretURLsAreInNoMessage(t *testing.T) {
	for _, name := range []string{"HOLDMAIL_ALERT_URL", "HOLDMAIL_HEARTBEAT_URL"} {
		for value, valid := range map[string]bool{
			"https://ntfy.example/Hq3x": true, "https://ann:Hq3x@ntfy.example/a/?auth=Hq3x": true,
			"ntfy.example/Hq3x": false, "https://ntfy.example/Hq3x a": false, "https://ntfy.example:Hq3x/": false, "https:///Hq3x": false,
		} {
			env := map[string]string{name: value, "HOME": "/home/ann"}
			c, warnings, err := loadFrom(Flags{}, env, nil)
			if got := c.AlertURL + c.HeartbeatURL; (err == nil) != valid || valid && got != value {
				t.Errorf("%s=%s gives %q, %v; want it valid: %t", name, value, got, err, valid)
			}
			if all := fmt.Sprint(warnings, err, CheckEntered(name, value), describe(c, Flags{}, env, nil)); strings.Contains(all, "Hq3x") {
				t.Errorf("%s=%s is shown: %s", name, value, all)
			}
		}
	}
}

// A Redis URL may be the path of a socket, and therefore gets the warnings about paths.
func TestAWarningAboutAPathShowsNoPassword(t *testing.T) {
	for _, value := range []string{`redis://:Hq3x@host/?name="`, "redis://:Hq3x@host/0 # the old one", "$USER:Hq3x@host"} {
		_, warnings, err := loadFrom(Flags{}, map[string]string{"ARCHON_REDIS_URL": value, "HOME": "/home/ann"}, nil)
		_, inFile := envfile.File{}.Path(envfile.Entry{Name: "ARCHON_REDIS_URL", Value: value})
		if all := fmt.Sprint(warnings, err, inFile); strings.Contains(all, "Hq3x") || !strings.Contains(all, "ARCHON_REDIS_URL") {
			t.Errorf("%s gives %s; want a message without the password", value, all)
		}
	}
}

// Only the relay has these settings.

func TestAdviceKeepsTheDatabaseAndHidesTheLogin(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"redis://h?password=secret&db=3":          "redis://h?password=...&db=3",
		"redis://ann:secret@h?auth=secret&secret": "redis://...@h?auth=...&...",
		"secret@h:1": "...@h:1",
		"redis-sentinel://a?sentinelPassword=secret&db=1#m": "redis-sentinel://a?sentinelPassword=...&db=1#m",
	} {
		if got := withoutLogin(url); got != want {
			t.Errorf("withoutLogin(%q) = %q; want %q", url, got, want)
		}
	}
}
