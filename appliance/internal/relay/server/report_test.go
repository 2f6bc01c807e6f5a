package server

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

func TestAReportHasOnlyTheCallersShortLinkAtTheCalledName(t *testing.T) {
	ann, list := addressAt(t, onionEndpoint), filepath.Join(t.TempDir(), "owners")
	if err := os.WriteFile(list, []byte("*\n"+ann+" #/to/ann\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := memoryConfig(t)
	c.OnionName, c.Mailboxes.File = testOnion, list
	var relay *Appliance
	t.Cleanup(startWebhooks(t, c, func(a *Appliance) { relay = a }).stop)
	for _, tt := range []struct {
		caller         did.ID
		endpoint, want string
	}{
		{ann, onionEndpoint, "http://" + testOnion + "/to/ann"},
		{ann, "", ""},
		{ann, "https://pi.local/didcomm", ""},
		{addressAt(t, onionEndpoint), onionEndpoint, ""},
	} {
		if got, err := relay.reportAt(tt.endpoint)(t.Context(), tt.caller); got.ShortLink != tt.want || err != nil {
			t.Errorf("at %q: got %q, %v; want %q", tt.endpoint, got.ShortLink, err, tt.want)
		}
	}
}
