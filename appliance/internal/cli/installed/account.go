//go:build linux

package installed

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// IDs returns the ids of a user, with the further groups.
func IDs(account *user.User) (syscall.Credential, error) {
	groups, _ := account.GroupIds() // the user's own group is enough for most files
	var ids []uint32
	for _, text := range append([]string{account.Uid, account.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return syscall.Credential{}, fmt.Errorf("reading the ids of %s: %w", account.Username, err)
		}
		ids = append(ids, uint32(id))
	}
	return syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, nil
}

// AsUser calls f while the whole process has only a user's rights, so that the user's links cannot reach root's files.
func AsUser(ids syscall.Credential, f func() error) (err error) {
	if int(ids.Uid) == os.Geteuid() {
		return f()
	}
	group := os.Getegid()
	before, err := os.Getgroups()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, syscall.Seteuid(0), syscall.Setegid(group), syscall.Setgroups(before)) }()
	var groups []int
	for _, id := range ids.Groups {
		groups = append(groups, int(id))
	}
	if err := syscall.Setgroups(groups); err != nil {
		return err
	}
	if err := syscall.Setegid(int(ids.Gid)); err != nil {
		return err
	}
	if err := syscall.Seteuid(int(ids.Uid)); err != nil {
		return err
	}
	return f()
}
