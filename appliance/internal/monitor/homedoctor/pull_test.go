package homedoctor_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
)

const oneDay = 24 * time.Hour

func TestHomeNamesTheReasonForOldDeliveries(t *testing.T) {
	for _, tt := range []struct {
		name, want, do string
		breakIt        func(h *home)
	}{
		{"the relay keeps them longer", "for 30d (HOLDMAIL_HOOK_TTL), but holdmail pull accepts none older than 7d", "HOLDMAIL_PULL_MAX_AGE=30d in " + filepath.Dir(filepath.Dir(t.TempDir())),
			func(h *home) { h.ttl = 30 * oneDay }},
		{"the setting is lowered", "older than 12h", "HOLDMAIL_PULL_MAX_AGE=7d", func(h *home) { h.ttl, h.maxAge = 7*oneDay, 12*time.Hour }},
		{"pull runs with a lower value", "older than 7d", "restart holdmail-pull",
			func(h *home) { h.ttl, h.maxAge, h.pull.MaxAge = 30*oneDay, 30*oneDay, 7*oneDay }},
		{"some are too old", "older than 7d: 3", "HOLDMAIL_PULL_MAX_AGE=30d",
			func(h *home) { h.ttl, h.pull.RefusedForTime, h.pull.TooOld = 30*oneDay, 3, 3 }},
		{"the relay does not tell its time", "older than 7d: 3", "HOLDMAIL_PULL_MAX_AGE=12d",
			func(h *home) {
				h.oldest, h.pull.RefusedForTime, h.pull.TooOld = time.Now().Add(-10*oneDay-time.Hour), 3, 3
			}},
		{"the ledger has forgotten their time", "could be replays: 2", "--state NEW_FOLDER",
			func(h *home) { h.pull.RefusedForTime, h.pull.Forgotten = 2, 2 }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHome(t)
			tt.breakIt(h)
			doctortest.WantOnly(t, h.check(t), tt.want, tt.do)
		})
	}
}

func TestHomeAcceptsAnAgeThatIsLongEnough(t *testing.T) {
	for want, change := range map[string]func(h *home){
		"for 7d, and holdmail pull accepts them for 7d":   func(h *home) { h.ttl = 7 * oneDay },
		"for 30d, and holdmail pull accepts them for 30d": func(h *home) { h.ttl, h.maxAge = 30*oneDay, 30*oneDay },
		"for 30d, and holdmail pull accepts them for 60d": func(h *home) { h.ttl, h.pull.MaxAge = 30*oneDay, 60*oneDay },
	} {
		h := newHome(t)
		change(h)
		found := h.check(t)
		if len(doctortest.Wrong(found)) > 0 || !slices.ContainsFunc(found, func(f doctor.Finding) bool { return strings.Contains(f.Text, want) }) {
			t.Errorf("got %+v\nwant nothing wrong, and %q", found, want)
		}
	}
}

func TestHomeGivesAHintIfTheRelayDoesNotReportItsTime(t *testing.T) {
	found := newHome(t).check(t)
	isHint := func(f doctor.Finding) bool {
		return f.Hint != "" && strings.Contains(f.Text, "does not report how long")
	}
	if len(doctortest.Wrong(found)) > 0 || !slices.ContainsFunc(found, isHint) {
		t.Errorf("got %+v\nwant nothing wrong, and a hint", found)
	}
}
