//go:build unix

package identitycmd

import (
	"os"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// Wine only pretends to make symbolic links, and Windows needs a privilege for them.

func TestAnOldFileStaysWhileTheIdentityIsALinkToIt(t *testing.T) {
	copies := ownersCopies(t)
	d := newDesk(t, copies, map[string]string{"-old-1.json": "ann", "-old-1.mail": "ann"})
	wallettest.WantError(t, os.Symlink(d.path("-old-1.json"), d.path(".json")), "")
	d.imports(t, identityImport{DID: copies["ann"]})
	d.wantContents(t, map[string]string{".json": "ann", ".mail": "ann", "-old-1.json": "ann"})
}
