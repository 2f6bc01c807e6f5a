package takeover

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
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
	groups, _ := caller.GroupIds() // the user's own group is enough for most files
	var ids []uint32
	for _, text := range append([]string{caller.Uid, caller.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("reading the ids of %s: %w", caller.Username, err)
		}
		ids = append(ids, uint32(id))
	}
	return &account{caller.Username, installed.Path(caller.HomeDir), syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}}, nil
}

// do calls f while the whole process has only the user's rights. So a link of the user leads to no file of root.
func (a *account) do(f func() error) (err error) {
	group := os.Getegid()
	before, err := os.Getgroups()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, syscall.Seteuid(0), syscall.Setegid(group), syscall.Setgroups(before)) }()
	var groups []int
	for _, id := range a.ids.Groups {
		groups = append(groups, int(id))
	}
	if err := syscall.Setgroups(groups); err != nil {
		return err
	}
	if err := syscall.Setegid(int(a.ids.Gid)); err != nil {
		return err
	}
	if err := syscall.Seteuid(int(a.ids.Uid)); err != nil {
		return err
	}
	return f()
}
