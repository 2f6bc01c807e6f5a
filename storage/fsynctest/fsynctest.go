// Package fsynctest shows tests which files an operation syncs, and makes these syncs fail. It does not know what a
// power cut would leave of the files.
//
// It sees the system calls themselves, through a seccomp filter. That needs Linux 5.7 and no privileges, but does not
// work in qemu-user.
//
// This package is a part of the program's tests. To run a relay, begin with
// [github.com/holdmail/holdmail/appliance].
package fsynctest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Case is an operation that must sync files.
type Case struct {
	Name string
	// Prepare gets an empty folder, and returns the operation. It is called several times.
	Prepare func(t *testing.T, folder string) (operation func() error)
	// Want has a pattern for each file that must be synced, in their order. It is matched against the name that the file
	// has below the folder at that moment. The folder itself is ".". Other syncs may come in between.
	Want []string
}

// childVariable marks the process with the filter. It must not look like a setting, which a TestMain may remove.
const childVariable = "TEST_WATCH_SYNCS"

// Check checks that each operation makes its syncs, and returns an error if any one of them fails. It must be all that a
// top-level test does: a filter cannot be removed, so Check runs the test again in a process of its own.
func Check(t *testing.T, cases ...Case) {
	t.Helper()
	if os.Getenv(childVariable) == "" {
		runInChild(t)
		return
	}
	d, err := watch()
	if err != nil {
		t.Fatalf("installing a seccomp filter: %v", err)
	}
	for _, c := range cases {
		t.Run(c.Name, func(t *testing.T) {
			if r, err := d.try(t, c, -1); err != nil || r.matched < len(c.Want) {
				t.Fatalf("got the syncs %q and the error %v, want %q and no error", r.synced, err, c.Want)
			}
			for i, name := range c.Want {
				if _, err := d.try(t, c, i); err == nil {
					t.Errorf("got no error although sync %d, of %q, has failed; want one", i+1, name)
				}
			}
		})
	}
}

func runInChild(t *testing.T) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	child := exec.CommandContext(t.Context(), self, "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=5m")
	child.Env = append(os.Environ(), childVariable+"=1")
	if out, err := child.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Errorf("the test's own process: %v\n%s", err, out)
	}
}

// disk answers all syncs of this process. It writes nothing.
type disk struct {
	mu      sync.Mutex // guards current, and its fields
	current *run       // nil between operations
}

// run is one run of an operation.
type run struct {
	folder  string
	want    []string
	failing int // index in want; -1 for none
	matched int // how many of want were synced
	synced  []string
}

func (d *disk) try(t *testing.T, c Case, failing int) (*run, error) {
	folder, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	operation := c.Prepare(t, folder)
	r := &run{folder: folder, want: c.Want, failing: failing}
	d.begin(r)
	defer d.begin(nil)
	return r, operation()
}

func (d *disk) begin(r *run) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.current = r
}

// sync returns the result of a sync. A signal can make Linux repeat a call, so a sync that has failed keeps failing.
func (d *disk) sync(path string) unix.Errno {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.current
	if r == nil {
		return 0
	}
	name, _ := filepath.Rel(r.folder, path) // both are absolute
	r.synced = append(r.synced, name)
	if r.matched == len(r.want) {
		return 0
	}
	if ok, _ := filepath.Match(r.want[r.matched], name); !ok {
		return 0
	}
	if r.matched == r.failing {
		return unix.EIO
	}
	r.matched++
	return 0
}

// watch hands the syncs of all threads to a disk, until the process ends.
func watch() (*disk, error) {
	const equal, answer = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: equal, K: unix.SYS_FSYNC, Jt: 1},
		{Code: equal, K: unix.SYS_FDATASYNC, Jf: 1},
		{Code: answer, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: answer, K: unix.SECCOMP_RET_ALLOW},
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread() // both calls must come from one thread
	defer runtime.UnlockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return nil, err
	}
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_TSYNC | unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(program)))
	if errno != 0 {
		return nil, errno
	}
	d := &disk{}
	go d.serve(listener)
	return d, nil
}

// notification is Linux's struct seccomp_notif.
type notification struct {
	id   uint64
	_    [24]byte
	args [6]uint64
}

// response is Linux's struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     int64
	errno int32 // negated
	_     uint32
}

func (d *disk) serve(listener uintptr) {
	for {
		var n notification
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&n)))
		if errno == unix.EINTR || errno == unix.ENOENT { // a signal has interrupted this call, or the sync
			continue
		}
		if errno != 0 {
			panic(fmt.Errorf("waiting for a sync: %w", errno))
		}
		path, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", int32(n.args[0]))) // without a path, it matches no pattern
		r := response{id: n.id, errno: -int32(d.sync(path))}
		for errno = unix.EINTR; errno == unix.EINTR; { // after any other error, the sync comes again
			_, _, errno = unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&r)))
		}
	}
}
