package torhost

import (
	"fmt"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// User is the system user that Tor runs as. The zero User is unknown.
type User struct {
	Name     string
	Group    string // the primary group: Tor drops the others when it starts
	uid, gid uint32
}

// Lookup returns the user with that name.
func Lookup(name string) (User, error) {
	account, err := user.Lookup(name)
	if err != nil {
		return User{}, err
	}
	group, err := user.LookupGroupId(account.Gid)
	if err != nil {
		return User{}, err
	}
	uid, err := strconv.ParseUint(account.Uid, 10, 32)
	if err != nil {
		return User{}, err
	}
	gid, err := strconv.ParseUint(account.Gid, 10, 32)
	return User{Name: account.Username, Group: group.Name, uid: uint32(uid), gid: uint32(gid)}, err
}

// mayConnect returns an error if the permissions of a socket do not let Tor read and
// write. It returns nil if the user is unknown.
func (u User) mayConnect(socket string) error {
	stat, err := os.Stat(socket)
	if err != nil || u.Name == "" || u.uid == 0 {
		return err
	}
	bits, owner := stat.Mode().Perm(), stat.Sys().(*syscall.Stat_t)
	switch {
	case owner.Uid == u.uid:
		bits >>= 6
	case owner.Gid == u.gid:
		bits >>= 3
	}
	if bits&6 != 6 {
		return fmt.Errorf("%s is not accessible to Tor: run holdmail tor --write as root, or give the socket to the group %s", socket, u.Group)
	}
	return nil
}
