package walletcmd

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAnEmptyListOfContactsIsExplainedOnlyAtATerminal(t *testing.T) {
	var list contactList
	list.Contacts = wallettest.WriteFile(t, "contacts", "# nobody yet\n")
	wallettest.WantSaid(t, wallettest.AtTerminal(t, 80, "", list.Run), "holdmail contact add NAME DID")
	if out, said := wallettest.Printed(t, list.Run); out+said != "" {
		t.Errorf("a script gets %q and %q, want nothing", out, said)
	}
}
