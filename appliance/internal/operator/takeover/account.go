package takeover

import (
	"os"
	"os/user"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
)

// account is the user who has called sudo.
type account struct {
	name, home string
	ids        syscall.Credential
}

// sudoCaller returns nil unless root runs this program for another user.
func sudoCaller() (*account, error) {
	caller, err := user.Lookup(os.Getenv("SUDO_USER"))
	if err != nil || caller.Uid == "0" || os.Geteuid() != 0 {
		return nil, nil
	}
	ids, err := installed.IDs(caller)
	return &account{caller.Username, installed.Path(caller.HomeDir), ids}, err
}

// do calls f with only the user's rights.
func (a *account) do(f func() error) error { return installed.AsUser(a.ids, f) }
