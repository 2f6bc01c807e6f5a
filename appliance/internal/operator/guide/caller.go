package guide

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
)

// caller is the person at the terminal.
type caller struct {
	name    string
	folder  string              // with the identity files
	home    string              // only with viaSudo
	viaSudo *syscall.Credential // nil if this process runs as that person
}

// findCaller returns the user who has called sudo, or else the user of this process.
func findCaller() (caller, error) {
	account, err := user.Lookup(os.Getenv("SUDO_USER"))
	if err != nil || os.Geteuid() != 0 {
		file, err := cli.DefaultFile("", "identity.json")
		return caller{name: service.Caller(), folder: filepath.Dir(file)}, err
	}
	uid, errUser := strconv.ParseUint(account.Uid, 10, 32)
	gid, errGroup := strconv.ParseUint(account.Gid, 10, 32)
	if err := errors.Join(errUser, errGroup); err != nil {
		return caller{}, fmt.Errorf("looking up the user %s: %w", account.Username, err)
	}
	home := installed.Path(account.HomeDir)
	return caller{account.Username, filepath.Join(home, ".config", "holdmail"), home, &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}, nil
}

// own makes a command run as the caller, so that its files belong to the caller.
func (c caller) own(cmd *exec.Cmd) {
	if c.viaSudo != nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: c.viaSudo}
		cmd.Env = append(os.Environ(), "HOME="+c.home, "XDG_CONFIG_HOME="+filepath.Dir(c.folder), "SUDO_USER=")
	}
}

func (c caller) identityFile() string { return filepath.Join(c.folder, "identity.json") }

// identity returns the zero value if the caller has no identity.
func (c caller) identity() (savedIdentity, error) {
	opened, err := identity.Open(c.identityFile())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return savedIdentity{}, nil
	case err != nil:
		return savedIdentity{}, err
	}
	return savedIdentity{file: c.identityFile(), id: opened.DID(), hasPhrase: opened.Phrase() != ""}, nil
}

// earlierIdentities returns the identities that were set aside and can be read, the oldest first.
func (c caller) earlierIdentities() (all []savedIdentity) {
	for _, old := range slices.Backward(wallet.AsidesOf(c.identityFile())) {
		all = append(all, savedIdentity{file: old.File, id: old.DID()})
	}
	return all
}
