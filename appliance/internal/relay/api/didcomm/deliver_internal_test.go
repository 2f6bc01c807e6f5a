package didcomm

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestOnlyADeliveryByAnExitFailsBecauseOfTheHiding(t *testing.T) {
	for byExit, want := range map[bool]status.Hiding{true: status.HidingUsesTor, false: ""} {
		if got := failedDelivery("https://far.example", &safehttp.Failure{ByExit: byExit}).Hiding; got != want {
			t.Errorf("with ByExit %t, Hiding = %q, want %q", byExit, got, want)
		}
	}
}
