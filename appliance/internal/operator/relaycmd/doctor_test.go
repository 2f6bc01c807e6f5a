package relaycmd

import (
	"context"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestSettingsThatCannotBeReadGetAHint(t *testing.T) {
	if f := unreadableSettings("relay.env"); f.Hint == "" || f.Wrong() {
		t.Errorf("got %+v, want a hint", f)
	}
}

func TestAFailedDismissalIsAnErrorOnlyIfThereIsSomethingToDismiss(t *testing.T) {
	past := []doctor.Finding{{Text: "mail has expired", Do: "fetch it sooner", Last: time.Unix(1000, 0)}}
	for _, tt := range []struct {
		name    string
		report  relayReport
		wantErr bool
	}{
		{"no problem", relayReport{}, false},
		{"dismissed before", relayReport{found: past, dismissed: doctor.Dismiss(past)}, false},
		{"a past event", relayReport{found: past}, true},
	} {
		tt.report.socket = filepath.Join(t.TempDir(), "missing.sock")
		if err := tt.report.Dismiss(t.Context()); (err != nil) != tt.wantErr {
			t.Errorf("%s: dismiss = %v, want an error = %t", tt.name, err, tt.wantErr)
		}
	}
}

func TestDoctorEndsOnlyTheDismissalsOfChecksThatHavePassed(t *testing.T) {
	before := doctor.Dismissed{"passes": {}, "untested": {}, "uncounted event": time.Unix(1000, 0)}
	found := []doctor.Finding{{Key: "untested", Hint: "try later"}, {Key: "new", Do: "correct it", Optional: true}}
	dismiss := func(r relayReport, ctx context.Context) {
		if err := r.Dismiss(ctx); err != nil {
			t.Error(err)
		}
	}
	for _, tt := range []struct {
		name, want string
		partial    bool
		run        func(relayReport, context.Context)
	}{
		{"doctor", "meanwhile,uncounted event,untested", false, relayReport.EndDismissals},
		{"a check hangs", "meanwhile,passes,uncounted event,untested", true, relayReport.EndDismissals},
		{"--dismiss", "meanwhile,new,uncounted event,untested", false, dismiss},
	} {
		var kept atomic.Pointer[map[string]time.Time]
		kept.Store(new(map[string]time.Time(maps.Clone(before))))
		(*kept.Load())["meanwhile"] = time.Time{}
		socket := filepath.Join(t.TempDir(), "s")
		relay, err := control.Open(control.Options{
			Socket: socket, Log: slog.New(slog.DiscardHandler),
			Status:  func(context.Context) status.Snapshot { return status.Snapshot{Dismissed: *kept.Load()} },
			Dismiss: func(all map[string]time.Time) error { kept.Store(&all); return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var g sync.WaitGroup
		g.Go(func() { relay.Serve(ctx) })
		tt.run(relayReport{found: found, dismissed: before, socket: socket, partial: tt.partial}, ctx)
		stop()
		g.Wait()
		if got := strings.Join(slices.Sorted(maps.Keys(*kept.Load())), ","); got != tt.want {
			t.Errorf("%s: %s are dismissed, want %s", tt.name, got, tt.want)
		}
	}
}

func TestDoctorNamesACheckThatHangsAndGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		taking := func(d time.Duration) func() []int { return func() []int { time.Sleep(d); return []int{1} } }
		if found, stuck := unlessStuck("the folder", taking(10*time.Second)); len(found) != 1 || stuck != nil {
			t.Errorf("after a stall of ten seconds: %v, %+v; want the result", found, stuck)
		}
		if _, stuck := unlessStuck("the database", taking(maxInspection)); stuck != nil {
			t.Errorf("a large database gives %+v, want no problem", stuck)
		}
		found, stuck := unlessStuck("the folder", taking(time.Hour))
		if found != nil || len(stuck) != 1 || !stuck[0].Wrong() || !strings.HasPrefix(stuck[0].Text, "the folder cannot be checked") {
			t.Errorf("on a disk that hangs: %v, %+v; want a problem", found, stuck)
		}
		time.Sleep(time.Hour) // the check ends
	})
}

func TestDoctorReportsMonthsInTheEnvironmentOfTheRelay(t *testing.T) {
	found := monthsOutside(control.Settings{Values: []control.Setting{
		{Name: "HOLDMAIL_HOOK_TTL", Value: "6m", From: config.FromEnvironment},
		{Name: "HOLDMAIL_ROUTE_TIMEOUT", Value: "6m", From: config.FromFlag},
		{Name: "HOLDMAIL_OWNER_TTL", Value: "6m", From: "holdmail.env: line 1"}, // the check of the file reports it
	}})
	if len(found) != 1 || !strings.Contains(found[0].Text, "HOLDMAIL_HOOK_TTL") || !strings.Contains(found[0].Text, "6min or 180d") {
		t.Errorf("got %v, want one finding about HOLDMAIL_HOOK_TTL with both spellings", found)
	}
}
