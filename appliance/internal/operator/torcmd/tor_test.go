package torcmd

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestTheGuidedSetUpGetsNoSecondQRCode(t *testing.T) {
	for guided, want := range map[string]bool{"": true, "1": false} {
		t.Setenv(cli.GuidedVariable, guided)
		shown := wallettest.AtTerminal(t, 80, "", func() error { return Setup{}.printAddress("a.onion", config.Config{}) })
		if strings.Contains(shown, "█") != want || !strings.Contains(shown, "http://a.onion") {
			t.Errorf("got\n%s\nwant the address, and a code: %t", shown, want)
		}
	}
}
