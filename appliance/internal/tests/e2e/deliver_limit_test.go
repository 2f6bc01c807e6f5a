//go:build slow

package e2e

import (
	"io"
	"net/http"
	"testing"
)

func TestADeliveryPassesOnTheLimitThatRefusedIt(t *testing.T) {
	t.Parallel()
	i, w := newInternet(t), newWallet(t)
	for _, tt := range []struct {
		status             int
		header, body, want string
	}{
		{413, "", `{"error":"body is over the limit of 1000 bytes"}`, "upload=1000"},
		{413, "policy=900", `{"code":"envelope_too_large"}`, "policy=900"},
		{413, "policy=much", `{}`, "policy"},
		{413, "other=900", `{}`, ""},
		{429, "", `{"error":"mailbox full"}`, "space"},
		{429, "", `{"error":"Rate limit exceeded"}`, ""},
	} {
		endpoint := i.serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Holdmail-Refused-By", tt.header)
			w.WriteHeader(tt.status)
			io.WriteString(w, tt.body)
		})
		a := i.deliver(t, w, endpoint, envelope(1_500_000, "x", w))
		wantRefusal(t, a, http.StatusBadGateway)
		if got := a.Header.Get("Holdmail-Refused-By"); got != tt.want {
			t.Errorf("after %d %s %s the limit is %q, want %q", tt.status, tt.header, tt.body, got, tt.want)
		}
	}
}
