package program_test

import (
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
)

func TestOnlyAScriptWithoutAMaximumAgeGetsAnHour(t *testing.T) {
	for _, tt := range []struct {
		to           string
		maxAge, want time.Duration
	}{
		{"exec:/deploy", 0, time.Hour},
		{"exec:/open", 2 * time.Minute, time.Minute},
		{"http://localhost:3000", 0, time.Minute},
	} {
		if got := program.DefaultTimeout(tt.to, pull.Hook{MaxAge: tt.maxAge}); got != tt.want {
			t.Errorf("%s with the maximum age %v gets %v, want %v", tt.to, tt.maxAge, got, tt.want)
		}
	}
}
