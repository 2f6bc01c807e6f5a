package doctor

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestDoctorNamesWhatHidingHasRefused(t *testing.T) {
	var f findings
	f.priceOfHiding([]status.Refusal{{Status: 429, Reason: "too many requests", Count: 9}, {Status: 503, Reason: "set HOLDMAIL_HIDE_IP=off", Count: 2}})
	if len(f) != 1 || f[0].Wrong() || f[0].Hint == "" || !strings.HasPrefix(f[0].Text, "2 requests") {
		t.Errorf("doctor says %+v, want one hint of 2 requests", f)
	}
}
