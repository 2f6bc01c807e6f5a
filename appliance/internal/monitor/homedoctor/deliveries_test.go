package homedoctor_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/evicted"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
)

func TestFailuresThatAFullLogHasRemovedGetAHintForAWeek(t *testing.T) {
	const week = 7 * 24 * time.Hour
	for _, tt := range []struct {
		id   string
		ago  time.Duration
		want string
	}{
		{"site-id", week - time.Hour, "hook site: the log was full"},
		{"gone-id", time.Hour, "a hook that is not in"},
		{"site-id", week + time.Hour, ""},
	} {
		h, losses := homeWith(t, "site site-id"), evicted.Losses{}
		losses.Add(hookhash.Text(tt.id), time.Now().Add(-2*week), time.Now().Add(-tt.ago))
		if err := losses.Write(filepath.Dir(h.files.Status)); err != nil {
			t.Fatal(err)
		}
		all := h.check(t)
		hasHint := slices.ContainsFunc(all, func(f doctor.Finding) bool {
			return strings.HasPrefix(f.Text, tt.want) && strings.Contains(f.Hint, "HOLDMAIL_PULL_LOG_MAX")
		})
		if hasHint != (tt.want != "") || len(doctortest.Wrong(all)) > 0 {
			t.Errorf("%s, %v ago: got %+v, want no problem, and the hint %q", tt.id, tt.ago, all, tt.want)
		}
	}
}

func TestADamagedRedoLogGetsOneHint(t *testing.T) {
	h, losses := homeWith(t, "site site-id"), evicted.Losses{}
	losses.Add(evicted.RedoLog, time.Now(), time.Now())
	if err := losses.Write(filepath.Dir(h.files.Status)); err != nil {
		t.Fatal(err)
	}
	all := slices.DeleteFunc(h.check(t), func(f doctor.Finding) bool { return !strings.Contains(f.Hint, "resend") })
	if len(all) != 1 || !strings.Contains(all[0].Text, "redo log of the deliveries was damaged") {
		t.Errorf("got %+v, want one hint, which names the redo log", all)
	}
}
