package walletcmd

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestMailboxShowAlwaysWarnsOfLosses(t *testing.T) {
	_, file := wallettest.SavedIdentity(t, "")
	relay := wallettest.NewLossyRelay(t, nil)
	show := MailboxShow{wallet.OwnerFlags{Identity: file, MaxAnswer: 1 << 20, MaxMessages: 1}}
	show.URL = relay.URL
	relay.WantLossesShown(t, show.Run)
}
