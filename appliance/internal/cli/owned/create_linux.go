package owned

import (
	"errors"
	"io/fs"
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/durable"
)

// createAs calls create so that a new file is the owner's from its first moment, which a kill cannot undo and which needs
// no right to chown. That affects only the file access of this thread. Where the owner lacks rights or room, root tries itself.
func createAs(owner fs.FileInfo, create func() error) error {
	if userOf(owner) == 0 {
		return create()
	}
	runtime.LockOSThread()
	unix.Setfsgid(int(groupOf(owner))) // these calls report no refusal, after which the file is root's
	unix.Setfsuid(int(userOf(owner)))
	err := create()
	unix.Setfsuid(0)
	unix.Setfsgid(os.Getegid())
	runtime.UnlockOSThread()
	if errors.Is(err, fs.ErrPermission) || durable.IsFull(err) {
		return create()
	}
	return err
}
