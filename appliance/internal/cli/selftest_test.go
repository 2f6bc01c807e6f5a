package cli_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAGuidedSelftestThatWarnsPrintsEveryStep(t *testing.T) {
	t.Setenv(cli.GuidedVariable, "1")
	closedRelay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case strings.HasSuffix(r.URL.Path, "/health"):
			io.WriteString(w, `{"ready":true}`)
		case r.URL.Path == "/didcomm": // as behind a proxy that passes on only the paths below it
			http.NotFound(w, r)
		default:
			w.WriteHeader(http.StatusForbidden)
			io.WriteString(w, `{"error":"`+verdict.NotKept+`"}`)
		}
	}))
	defer closedRelay.Close()
	relay, err := client.New(closedRelay.URL + "/didcomm")
	wallettest.WantError(t, err, "")
	out, _ := wallettest.Printed(t, func() error {
		return cli.RunSelftest(t.Context(), "it", relay, client.SelftestOptions{Endpoint: true})
	})
	for _, want := range []string{"testing it\nok    the relay is ready", "\nwarn ", "cannot deliver here", "\nPASS\n"} {
		wallettest.WantSaid(t, out, want)
	}
}
