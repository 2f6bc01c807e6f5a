package opening

import (
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// Without the error, the parts of a letter on a failing disk would be removed as loose ones.
func TestALetterThatCannotBeReadFailsToClaim(t *testing.T) {
	folder := t.TempDir()
	o := Opener{Inbox: inbox.Inbox(folder), MaxBytes: 1 << 20}
	for path, want := range map[string]string{
		filepath.Join(wallettest.WriteFile(t, "file", ""), "unreadable"): "not a directory",
		filepath.Join(folder, "deleted"):                                 "",
		wallettest.WriteFile(t, "junk", "{}"):                            "",
	} {
		_, err := o.Claim(inbox.Entry{ID: "id", Path: path})
		wallettest.WantError(t, err, want)
	}
}
