//go:build unix

package fetchcmd

import (
	"cmp"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestFetchSavesNothingThatTheOwnerCannotRead(t *testing.T) {
	const nobody = 65534
	owner, file := wallettest.SavedIdentity(t, "https://relay.example")
	folder := filepath.Dir(file)
	// A file of root stands for the identity of another user.
	wallettest.WantError(t, cmp.Or(os.Remove(file), os.Symlink("/etc/passwd", file)), "")
	out, err := os.Create(filepath.Join(t.TempDir(), "lines"))
	wallettest.WantError(t, err, "")
	defer out.Close()
	if os.Geteuid() == 0 {
		wallettest.WantError(t, cmp.Or(os.Chmod(folder, 0o777), os.Chmod(filepath.Dir(folder), 0o755), syscall.Seteuid(nobody)), "")
		defer syscall.Seteuid(0)
	}
	pickups := []pickup.Pickup{{Owner: owner, Store: jsonLines{out: out}}}
	var f Fetch
	f.Identity = file
	f.saveForRead(pickups)
	saveErr := pickups[0].Store.Save(client.Message{ID: "1", Envelope: "{}"})
	wallettest.WantError(t, cmp.Or(pickups[0].Store.Sync(), saveErr), "belongs to another user")
	if paths.IsTaken(wallet.MailOf(file)) {
		t.Error("the mail folder is created")
	}
}
