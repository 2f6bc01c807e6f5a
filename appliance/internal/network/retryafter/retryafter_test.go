package retryafter_test

import (
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
)

func TestSecondsAndDates(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"": 0, "soon": 0, "-5": 0, "720": 12 * time.Minute, "99999999999999999999": math.MaxInt32 * time.Second,
		"Mon, 04 May 2026 16:00:00 GMT": time.Hour, "Mon, 04 May 2026 14:00:00 GMT": 0,
	} {
		if got := retryafter.Of(http.Header{"Retry-After": {value}, "Date": {"Mon, 04 May 2026 15:00:00 GMT"}}); got != want {
			t.Errorf("%q: got %v, want %v", value, got, want)
		}
	}
}
