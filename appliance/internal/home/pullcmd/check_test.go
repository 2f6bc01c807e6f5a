package pullcmd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
)

// homeWithLosses returns a paired computer whose relay reports expired deliveries, and the time of the last of them.
func homeWithLosses(t testing.TB) (home.Flags, *atomic.Int64) {
	t.Helper()
	f, k := pairedHome(t)
	last := new(atomic.Int64)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keyId":%q,"deliveries":[],"expired":[{"hook":%q,"count":3,"last":%d}]}`,
			k.Setup().KeyID(), "2d4e223a1833d38ff89ba7abbfbd41df79b1680333e31d4e04618bcfa10059dd", last.Load())
	}))
	t.Cleanup(relay.Close)
	f.Relay = relay.URL
	return f, last
}

func TestADismissalLastsUntilTheNextEvent(t *testing.T) {
	f, last := homeWithLosses(t)
	d := Check{Flags: f}
	dismiss := func(wantExpired bool) {
		t.Helper()
		found, err := d.Findings(t.Context(), false)
		if err != nil || slices.ContainsFunc(found, func(f doctor.Finding) bool { return strings.Contains(f.Text, "expired") }) != wantExpired {
			t.Fatalf("got %+v, %v; want expired deliveries = %v", found, err, wantExpired)
		}
		if err := d.Dismiss(t.Context(), append(found, doctor.Finding{Key: "other", Do: "this", Last: time.Now()})); err != nil {
			t.Fatal(err)
		}
	}
	dismiss(true)
	dismiss(false)
	dismiss(false)
	last.Add(1)
	dismiss(true)
}

func TestTheOldestDismissalsAreForgotten(t *testing.T) {
	all := doctor.Dismissed{}
	for i := range maxDismissed + 1 {
		all[strconv.Itoa(i)] = time.Unix(int64(i), 0)
	}
	if kept := newest(all); len(kept) != maxDismissed || !kept["0"].IsZero() {
		t.Errorf("kept %d, the oldest with %v; want %d without it", len(kept), kept["0"], maxDismissed)
	}
}
