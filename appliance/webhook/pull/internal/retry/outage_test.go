package retry

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// steady reads a clock.
func steady() time.Duration { return time.Since(time.Unix(0, 0)) }

func TestAnOutageChangesItsTextRarely(t *testing.T) {
	for _, tt := range []struct {
		name  string
		cause func(try int) error
		want  int // texts in a day
	}{
		{"ports", func(i int) error { return fmt.Errorf("read tcp [::1]:%d->[::1]:443: connection reset", 40000+i) }, 1},
		{"times", func(int) error { return fmt.Errorf("current time %s is too late", time.Now().Format(time.RFC3339)) }, 1},
		{"queries", func(i int) error { return fmt.Errorf(`Get "https://relay.example/next?now=%d": EOF`, i) }, 1},
		{"two causes in turn", func(i int) error { return fmt.Errorf("the relay answered %d", 502+i%2) }, 2*maxReturns + 23},
		{"always another cause", func(i int) error { return fmt.Errorf("request %d failed", i) }, maxCauses + 23},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var o Outage
				got, shown := 0, ""
				for i := range 24 * 60 {
					if text := o.Text(tt.cause(i), steady()); text != shown {
						got, shown = got+1, text
					}
					time.Sleep(time.Minute)
				}
				if got != tt.want {
					t.Errorf("%d texts in a day, want %d", got, tt.want)
				}
			})
		})
	}
}

func TestAnOutageShowsANewCauseAtOnce(t *testing.T) {
	var o Outage
	for i := range 100 {
		o.Text(fmt.Errorf("the relay answered %d", 502+i%2), steady())
	}
	const want = "the relay has another key"
	if got := o.Text(errors.New(want), steady()); got != want {
		t.Errorf("text %q, want %q", got, want)
	}
}

func TestAnOutageSoonShowsACauseThatLasts(t *testing.T) {
	for name, earlier := range map[string]func(try int) error{
		"it has come too often":      func(i int) error { return fmt.Errorf("the relay answered %d", 502+i%2) },
		"there were too many others": func(i int) error { return fmt.Errorf("request %d failed", i) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var o Outage
				for i := range 100 {
					o.Text(earlier(i), steady())
				}
				lasting := errors.New("the relay answered 502")
				o.Text(lasting, steady())
				time.Sleep(5 * time.Minute)
				if got := o.Text(lasting, steady()); got != lasting.Error() {
					t.Errorf("text %q after five minutes, want %q", got, lasting)
				}
			})
		})
	}
}
