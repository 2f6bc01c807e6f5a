package traffic

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// run runs a Counter with a file while use does. Unless it stops cleanly, the file stays as a kill would leave it.
func run(t *testing.T, path string, stopsCleanly bool, use func(*Counter)) {
	t.Helper()
	c := openTraffic(t, path)
	c.Begin()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- c.Run(ctx) }()
	synctest.Wait()
	use(c)
	synctest.Wait()
	left, _ := os.ReadFile(path)
	stop()
	err := <-ended
	if err == nil && !stopsCleanly {
		err = os.WriteFile(path, left, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyAKillLeavesAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "traffic.json")
		time.Sleep(10 * time.Minute)
		began := time.Now().UTC()
		use := func(c *Counter) { c.Deposited(); time.Sleep(time.Minute) }
		want := func(gaps ...status.Gap) {
			t.Helper()
			if got := openTraffic(t, path).History(); !got.Began.Equal(began) || !slices.Equal(got.Gaps, gaps) {
				t.Errorf("began at %v with the gaps %v, want %v and %v", got.Began, got.Gaps, began, gaps)
			}
		}
		gap := func(from, to time.Duration) status.Gap {
			return status.Gap{From: began.Add(from * time.Minute), To: began.Add(to * time.Minute)}
		}
		run(t, path, true, use)
		want()
		run(t, path, false, use)
		run(t, path, true, use)
		want(gap(1, 2))
		for range maxGaps {
			run(t, path, false, use)
		}
		want(gap(1, 4), gap(4, 5), gap(5, 6))
		run(t, path, true, use)
		time.Sleep(week * time.Hour)
		began = time.Now().Truncate(time.Hour).Add(-(week - 1) * time.Hour)
		want()
	})
}

func TestAnHourWithoutTrafficWritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "traffic.json")
		run(t, path, true, func(*Counter) {})
		run(t, path, true, func(c *Counter) {
			isWrittenWithin := func(d time.Duration) bool {
				os.Remove(path)
				time.Sleep(d)
				synctest.Wait()
				_, err := os.Stat(path)
				return err == nil
			}
			if isWrittenWithin(24 * time.Hour) {
				t.Error("an idle day has written the file")
			}
			c.Refused()
			if isWrittenWithin(59*time.Minute) || !isWrittenWithin(time.Minute) {
				t.Error("want a refusal to be saved at the end of its hour, and no sooner")
			}
		})
	})
}
