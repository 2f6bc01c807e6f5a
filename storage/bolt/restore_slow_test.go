//go:build slow

package bolt

import (
	"bytes"
	"errors"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// withoutLinks calls fn on a thread for which the disk is like exFAT in user space: it has no hard links and, if
// plainRename is set, no flags for renaming.
func withoutLinks(plainRename bool, fn func() error) error {
	const load, equal, answer = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	withFlags := uint32(unix.SECCOMP_RET_ALLOW)
	if plainRename {
		withFlags = unix.SECCOMP_RET_ERRNO | uint32(unix.EINVAL)
	}
	filter := []unix.SockFilter{
		{Code: load}, // the number of the call
		{Code: equal, K: unix.SYS_LINKAT, Jf: 1},
		{Code: answer, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: equal, K: unix.SYS_RENAMEAT2, Jf: 3},
		{Code: load, K: 16 + 4*8}, // its flags
		{Code: equal, K: 0, Jt: 1},
		{Code: answer, K: withFlags},
		{Code: answer, K: unix.SECCOMP_RET_ALLOW},
	}
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
		err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
		if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(program))); errno != 0 {
			err = errno
		}
		if err == nil {
			err = fn()
		}
		done <- err
	}()
	return <-done
}

func TestSalvageAndRestoreNeedNoHardLinks(t *testing.T) {
	for _, plainRename := range []bool{false, true} {
		old, letters := newLetters(t, smallOptions(), true)
		folder := t.TempDir()
		salvaged, path := filepath.Join(folder, "salvaged.db"), filepath.Join(folder, "holdmail.db")
		restore := func() error {
			r, err := PrepareRestore(t.Context(), salvaged, path, smallOptions())
			if err != nil {
				return err
			}
			_, err = r.Replace()
			return errors.Join(err, r.Close())
		}
		must(t, withoutLinks(plainRename, func() error {
			_, err := Salvage(t.Context(), old, salvaged, smallOptions(), func(string) {})
			return errors.Join(err, restore(), restore()) // where there is no store, and where there is one
		}))
		files, err := filepath.Glob(filepath.Join(folder, "*"))
		if want := []string{path, path + ".replaced-1", salvaged}; !slices.Equal(files, want) {
			t.Fatalf("the files are %v, %v; want %v", files, err, want)
		}
		for _, file := range files {
			if got := held(t, mustOpen(t, file, smallOptions())); !maps.EqualFunc(got, letters, bytes.Equal) {
				t.Errorf("%s has %d of %d messages", file, len(got), len(letters))
			}
		}
	}
}
