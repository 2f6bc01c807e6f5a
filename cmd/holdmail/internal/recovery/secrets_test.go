package recovery

import (
	"slices"
	"testing"
)

func TestTheURLsForAlertsAndHeartbeatsAreSecrets(t *testing.T) {
	for _, name := range []string{"HOLDMAIL_ALERT_URL", "HOLDMAIL_HEARTBEAT_URL"} {
		settings := name + "=https://push.example/topic\n"
		if public, omitted := settingsWithoutSecrets(settings); public != "" || !slices.Equal(omitted, []string{name}) || !hasPassword(settings) {
			t.Errorf("%s: public %q, omitted %q, private file %t; want it omitted, and a private file", name, public, omitted, hasPassword(settings))
		}
	}
}
