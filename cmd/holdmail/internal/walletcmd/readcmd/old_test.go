package readcmd

import (
	"errors"
	"os"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

func TestAnOldOnionAddressIsNamedOnlyThroughTor(t *testing.T) {
	t.Setenv("HOLDMAIL_ENV_FILE", os.DevNull)
	t.Setenv("ARCHON_DIDCOMM_TOR_PROXY", "127.0.0.1:1")
	const relay = "https://relay.invalid/didcomm"
	present, _ := wallettest.SavedIdentity(t, relay)
	old, file := wallettest.SavedIdentity(t, "http://p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion/didcomm")
	c := collector{Network: wallet.NetworkOf(present, ""), owner: present}
	if _, err := c.hasMail(t.Context(), relay, wallet.OldIdentity{Identity: old, File: file}); !errors.Is(err, cli.ErrNoTor) {
		t.Errorf("the question ends with %v, want one that needs Tor", err)
	}
}
