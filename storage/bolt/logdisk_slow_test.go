//go:build slow

package bolt

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These functions change the disk for the goroutine of one test, and for the leader of a store's writer. They use seccomp
// filters, which end with the threads of these goroutines.

const (
	bpfLoad   = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
	bpfEqual  = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	bpfAnswer = unix.BPF_RET | unix.BPF_K
)

// filterCalls installs a filter for the calling goroutine.
func filterCalls(flags uintptr, filter []unix.SockFilter) (listener uintptr, err error) {
	runtime.LockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(program)))
	if errno != 0 {
		return 0, fmt.Errorf("installing a seccomp filter: %w", errno)
	}
	return listener, nil
}

// skipSyncs puts the temporary folders of a test into memory, where a sync takes no time. It must come before the first.
func skipSyncs(t *testing.T) {
	t.Helper()
	folder, err := os.MkdirTemp("", "holdmail")
	must(t, err)
	must(t, unix.Mount("holdmail-test", folder, "tmpfs", 0, ""))
	t.Cleanup(func() { must(t, errors.Join(unix.Unmount(folder, unix.MNT_DETACH), os.Remove(folder))) })
	t.Setenv("GOTMPDIR", folder)
}

// failReads makes each pread fail that includes one of these bytes.
func failReads(from, size int) error {
	const count = 16 + 2*8 // the place of that argument
	offset := uint32(count + 8)
	if runtime.GOARCH == "arm" {
		offset += 8
	}
	_, err := filterCalls(0, []unix.SockFilter{
		{Code: bpfLoad},
		{Code: bpfEqual, K: unix.SYS_PREAD64, Jf: 7},
		{Code: bpfLoad, K: count},
		{Code: unix.BPF_MISC | unix.BPF_TAX},
		{Code: bpfLoad, K: offset},
		{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, K: uint32(from + size), Jt: 3},
		{Code: unix.BPF_ALU | unix.BPF_ADD | unix.BPF_X},
		{Code: unix.BPF_JMP | unix.BPF_JGT | unix.BPF_K, K: uint32(from), Jf: 1},
		{Code: bpfAnswer, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EIO)},
		{Code: bpfAnswer, K: unix.SECCOMP_RET_ALLOW},
	})
	return err
}

// watchedDisk stops each write and each sync, and asks a test for the result. No sync reaches the disk.
type watchedDisk struct {
	mu     sync.Mutex // guards answer, and is held while that runs
	answer func(isSync bool) unix.Errno

	t       *testing.T
	servers sync.WaitGroup
	ended   atomic.Bool
}

// seccompCall and seccompResult are Linux's struct seccomp_notif and struct seccomp_notif_resp.
type (
	seccompCall struct {
		id     uint64
		_      [8]byte
		number int32
		_      [12]byte
		_      [6]uint64
	}
	seccompResult struct {
		id    uint64
		_     int64
		errno int32 // negated
		flags uint32
	}
)

// watchDisk watches the goroutine of the test. It must come before a store is opened, so that it ends after that store.
func watchDisk(t *testing.T) *watchedDisk {
	skipSyncs(t)
	d := &watchedDisk{t: t}
	t.Cleanup(func() {
		d.ended.Store(true)
		d.servers.Wait()
	})
	must(t, d.watch())
	return d
}

// follow also watches the writer of a store, and returns the store.
func (d *watchedDisk) follow(s *Store) *Store {
	d.t.Helper()
	must(d.t, s.onWriter(d.t, d.watch))
	return s
}

// watch watches the calling goroutine.
func (d *watchedDisk) watch() error {
	listener, err := filterCalls(unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, []unix.SockFilter{
		{Code: bpfLoad}, // the number of the call
		{Code: bpfEqual, K: unix.SYS_FSYNC, Jt: 2},
		{Code: bpfEqual, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: bpfEqual, K: unix.SYS_PWRITE64, Jf: 1},
		{Code: bpfAnswer, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: bpfAnswer, K: unix.SECCOMP_RET_ALLOW},
	})
	if err != nil {
		return err
	}
	d.servers.Go(func() {
		defer unix.Close(int(listener))
		d.serve(listener)
	})
	var signals unix.Sigset_t // one would repeat a call
	signals.Val[0] = 1<<(unix.SIGURG-1) | 1<<(unix.SIGCHLD-1) | 1<<(unix.SIGPROF-1)
	return unix.PthreadSigmask(unix.SIG_BLOCK, &signals, nil)
}

// serve answers the calls of one thread, until that thread or the test ends.
func (d *watchedDisk) serve(listener uintptr) {
	for !d.ended.Load() {
		waiting := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if n, _ := unix.Poll(waiting, 5); n <= 0 {
			continue
		}
		if waiting[0].Revents&unix.POLLHUP != 0 {
			return
		}
		var call seccompCall
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call)))
		if errno == unix.EINTR || errno == unix.ENOENT {
			continue
		}
		if errno != 0 {
			d.t.Errorf("waiting for a call: %v", errno)
			return
		}
		isSync := call.number != unix.SYS_PWRITE64
		result := seccompResult{id: call.id, errno: -int32(d.ask(isSync))}
		if result.errno == 0 && !isSync {
			result.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
		}
		for errno = unix.EINTR; errno == unix.EINTR; {
			_, _, errno = unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&result)))
		}
	}
}

func (d *watchedDisk) ask(isSync bool) unix.Errno {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.answer == nil {
		return 0
	}
	return d.answer(isSync)
}

// during lets answer decide on the calls of change. It runs in another goroutine, while the call waits.
func (d *watchedDisk) during(change func() error, answer func(isSync bool) unix.Errno) error {
	set := func(answer func(bool) unix.Errno) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.answer = answer
	}
	set(answer)
	defer set(nil)
	return change()
}
