package sendcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

const askUnread = unix.TIOCINQ

// isOwnPipe reports whether a pipe has data or a writer, and the parent is seen not to hold it. A shell closes the pipe of
// PROGRAM | holdmail, and keeps the one that a loop or a script has as its own input.
func isOwnPipe(f *os.File) bool {
	if stat, err := f.Stat(); err != nil || stat.Mode()&fs.ModeNamedPipe == 0 {
		return false
	}
	if session, _ := unix.Getsid(0); session == os.Getpid() { // sshd or cron has made the pipe
		return false
	}
	parent := fmt.Sprintf("/proc/%d/fd/", os.Getppid())
	pipe, errOwn := os.Readlink(fmt.Sprint("/proc/self/fd/", f.Fd()))
	files, errParent := os.ReadDir(parent)
	if errOwn != nil || errParent != nil {
		return false
	}
	for _, file := range files {
		if held, err := os.Readlink(parent + file.Name()); held == pipe || errors.Is(err, fs.ErrPermission) {
			return false
		}
	}
	state := []unix.PollFd{{Fd: int32(f.Fd())}} // this comes last, because the parent may have been the writer
	_, err := unix.Poll(state, 0)
	hasWriter := err == nil && state[0].Revents&unix.POLLHUP == 0
	return hasWriter || pipeHasData(f)
}
