//go:build unix

package program

import (
	"os"
	"os/exec"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/internal/orphans"
)

func newOutputPipe() (ours, theirs *os.File, err error) { return os.Pipe() }

func unreadBytes(pipe *os.File) int {
	n, _ := unix.IoctlGetInt(int(pipe.Fd()), askUnread)
	return n
}

// startHeir starts a shell that reads the output of a job once release is called or this process ends. Without a shell,
// the job can print only while this process runs.
func (s *streams) startHeir() (release func()) {
	wait, hold, err := os.Pipe()
	if err != nil {
		return func() {}
	}
	defer wait.Close()
	heir := exec.Command("/bin/sh", "-c", "read -r _; cat <&3 & cat <&4; wait")
	heir.Stdin, heir.ExtraFiles, heir.Dir = wait, []*os.File{s.output.File, s.errors.File}, "/"
	heir.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	var ended sync.WaitGroup
	if waitForHeir, err := orphans.Start(heir); err == nil {
		ended.Go(func() { _ = waitForHeir() })
	}
	return func() {
		hold.Close()
		ended.Wait()
	}
}
