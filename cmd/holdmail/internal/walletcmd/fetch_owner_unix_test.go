//go:build unix

package walletcmd

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

func TestFetchSavesNothingThatTheOwnerCannotRead(t *testing.T) {
	const nobody = 65534
	owner, file := wallettest.SavedIdentity(t, "https://relay.example")
	folder := filepath.Dir(file)
	isRoot := os.Geteuid() == 0
	if isRoot { // which may lack the right to give files away, so the other user makes the file
		wallettest.WantError(t, cmp.Or(os.Remove(file), os.Chmod(folder, 0o777), os.Chmod(filepath.Dir(folder), 0o755)), "")
		wallettest.WantError(t, cmp.Or(syscall.Seteuid(nobody), os.WriteFile(file, nil, 0o600), syscall.Seteuid(0)), "")
	} else { // a file of root stands for the identity of another user
		wallettest.WantError(t, cmp.Or(os.Remove(file), os.Symlink("/etc/passwd", file)), "")
	}
	out, err := os.Create(filepath.Join(t.TempDir(), "lines"))
	wallettest.WantError(t, err, "")
	defer out.Close()
	pickups := []pickup.Pickup{{Owner: owner, Store: pickup.Lines{Out: out}}}
	var f Fetch
	f.Identity = file
	f.saveForRead(pickups)
	saveErr := pickups[0].Store.Save(client.Message{ID: "1", Envelope: "{}"})
	err = cmp.Or(pickups[0].Store.Sync(), saveErr)

	var owners []uint32
	filepath.Walk(wallet.MailOf(file), func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			owners = append(owners, info.Sys().(*syscall.Stat_t).Uid)
		}
		return err
	})
	if !isRoot {
		wallettest.WantError(t, err, "belongs to another user")
		if len(owners) > 0 {
			t.Errorf("%d files and folders are created, want none", len(owners))
		}
		return
	}
	wallettest.WantError(t, err, "")
	if len(owners) != 3 || [3]uint32(owners) != [3]uint32{nobody, nobody, nobody} || os.Geteuid() != 0 {
		t.Errorf("the owners are %v, and the user is now %d; want two folders and a file of %d, and root", owners, os.Geteuid(), nobody)
	}
}
