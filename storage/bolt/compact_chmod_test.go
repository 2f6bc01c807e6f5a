//go:build slow

package bolt

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// withoutChmod calls do on a thread on which fchmod fails, as it does on some network shares.
func withoutChmod(do func() error) error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FCHMOD, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(program))); errno != 0 {
			done <- errno
			return
		}
		done <- do()
	}()
	return <-done
}

func TestCompactNeedsNoChmodAndKeepsTheStore(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	if err := create(path); err != nil {
		t.Fatal(err)
	}
	empty, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path+"-before", empty, 0o600))
	s := mustOpen(t, path, smallOptions())
	s.mustAdd(t, []byte("mail"), "ann")
	must(t, withoutChmod(func() error {
		_, err := s.Compact(t.Context())
		return err
	}))
	wantMail(t, s, "ann", []byte("mail"))
	must(t, s.Close())
	if later, same, err := HasLaterMail(path, path+"-before"); !later || !same || err != nil {
		t.Errorf("HasLaterMail = %t, %t, %v; want later mail in the same store", later, same, err)
	}
}
