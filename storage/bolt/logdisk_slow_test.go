//go:build slow

package bolt

import (
	"runtime"
	"sync"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These functions change the disk for the goroutine of one test, which is the leader of the writer if it is the only
// caller. They use seccomp filters, which end with the thread of that goroutine.

const (
	bpfLoad   = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
	bpfEqual  = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	bpfAnswer = unix.BPF_RET | unix.BPF_K
)

func filterCalls(t *testing.T, flags uintptr, filter ...unix.SockFilter) (listener uintptr) {
	t.Helper()
	runtime.LockOSThread()
	must(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(program)))
	if errno != 0 {
		t.Fatalf("installing a seccomp filter: %v", errno)
	}
	return listener
}

func syncFilter(onSync, onWrite uint32) []unix.SockFilter {
	return []unix.SockFilter{
		{Code: bpfLoad}, // the number of the call
		{Code: bpfEqual, K: unix.SYS_FSYNC, Jt: 1},
		{Code: bpfEqual, K: unix.SYS_FDATASYNC, Jf: 1},
		{Code: bpfAnswer, K: onSync},
		{Code: bpfEqual, K: unix.SYS_PWRITE64, Jf: 1},
		{Code: bpfAnswer, K: onWrite},
		{Code: bpfAnswer, K: unix.SECCOMP_RET_ALLOW},
	}
}

// skipSyncs makes each sync succeed at once.
func skipSyncs(t *testing.T) {
	filterCalls(t, 0, syncFilter(unix.SECCOMP_RET_ERRNO, unix.SECCOMP_RET_ALLOW)...)
}

// failReads makes each pread fail that includes one of these bytes.
func failReads(t *testing.T, from, size int) {
	const count = 16 + 2*8 // the place of that argument
	offset := uint32(count + 8)
	if runtime.GOARCH == "arm" {
		offset += 8
	}
	filterCalls(t, 0, []unix.SockFilter{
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
	}...)
}

// watchedDisk stops each write and each sync, and asks a test for the result. No sync reaches the disk.
type watchedDisk struct {
	mu     sync.Mutex // guards answer, and is held while that runs
	answer func(isSync bool) unix.Errno
}

// seccompCall and seccompResult are Linux's struct seccomp_notif and struct seccomp_notif_resp.
type (
	seccompCall struct {
		id     uint64
		_      [8]byte
		number int32
		_      [12]byte
		args   [6]uint64
	}
	seccompResult struct {
		id    uint64
		_     int64
		errno int32 // negated
		flags uint32
	}
)

func watchDisk(t *testing.T) *watchedDisk {
	listener := filterCalls(t, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, syncFilter(unix.SECCOMP_RET_USER_NOTIF, unix.SECCOMP_RET_USER_NOTIF)...)
	var signals unix.Sigset_t // one would repeat a call
	signals.Val[0] = 1<<(unix.SIGURG-1) | 1<<(unix.SIGCHLD-1) | 1<<(unix.SIGPROF-1)
	must(t, unix.PthreadSigmask(unix.SIG_BLOCK, &signals, nil))
	d := &watchedDisk{}
	var server sync.WaitGroup
	server.Go(func() {
		defer unix.Close(int(listener))
		d.serve(t, listener)
	})
	t.Cleanup(func() {
		_ = unix.Fsync(-1) // ends serve
		server.Wait()
	})
	return d
}

func (d *watchedDisk) serve(t *testing.T, listener uintptr) {
	for isLast := false; !isLast; {
		var call seccompCall
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call)))
		if errno == unix.EINTR || errno == unix.ENOENT {
			continue
		}
		if errno != 0 {
			t.Errorf("waiting for a call: %v", errno)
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
		isLast = int32(call.args[0]) == -1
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
