package walletcmd

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

func TestAReplaceNamesOtherContactsWithTheFormerDID(t *testing.T) {
	a := contactAdd{Name: "ann", DID: "did:web:new.example", Replace: true,
		Mail:     t.TempDir(),
		Contacts: wallettest.WriteFile(t, "contacts", "ann did:web:old.example\nannie did:web:old.example\nben did:web:ben.example\n")}
	_, said := wallettest.Printed(t, func() error { return a.Run() })
	wallettest.WantSaid(t, said, "still has the former DID")
	wallettest.WantSaid(t, said, "the contact annie ")
}
