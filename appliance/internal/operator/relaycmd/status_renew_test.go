package relaycmd

import (
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestRenewWaitsForACertificateAndItsPlan(t *testing.T) {
	failed := status.Certificate{Domain: "a.example", LastFailure: new(time.Now())}
	unplanned := status.Certificate{Domain: "a.example", Expires: new(time.Now())}
	planned := status.Certificate{Domain: "a.example", Expires: unplanned.Expires, Renewal: &status.Renewal{Serial: "1"}}
	for _, tt := range []struct {
		name        string
		before, now status.Certificate
		want        bool
	}{
		{"the old failure", failed, failed, true},
		{"a certificate after a failure", failed, unplanned, false},
		{"the same certificate without a plan", unplanned, unplanned, true},
		{"the same certificate with its plan", unplanned, planned, false},
	} {
		r := renewal{before: []status.Certificate{tt.before}}
		if got := r.isPending(tt.now); got != tt.want {
			t.Errorf("%s: pending = %t, want %t", tt.name, got, tt.want)
		}
	}
}
