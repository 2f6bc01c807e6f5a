//go:build slow

package bolt

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func TestCompactLeavesTheDiskToMail(t *testing.T) {
	disk := mountDisk(t, 64<<20)
	path := filepath.Join(disk, "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 2<<20), "ann"))
	fillDisk(t, disk)
	if _, err := s.Compact(t.Context()); !errors.Is(err, storage.ErrDiskFull) {
		t.Errorf("Compact = %v, want %v", err, storage.ErrDiskFull)
	}
	s.mustAdd(t, []byte("mail"), "ann")
}

func TestCompactNeedsNoRoomForMailThatWasJustRemoved(t *testing.T) {
	o := smallOptions()
	o.Caps.TotalBytes, o.Caps.RecipientBytes = 1<<30, 1<<30
	o.tuning.RedoBytes = -1 // so that the removal is the last commit
	s := mustOpen(t, filepath.Join(mountDisk(t, 160<<20), "holdmail.db"), o)
	var ids []string
	for i := range 36 {
		ids = append(ids, s.mustAdd(t, bytes.Repeat([]byte{byte(i)}, 2<<20), "ann")...)
	}
	s.mustAdd(t, []byte("mail"), "ann")
	s.mustRemove(t, "ann", ids)
	if done, err := s.Compact(t.Context()); err != nil || done.After > done.Before/4 {
		t.Errorf("Compact = %+v, %v; want a small file", done, err)
	}
	wantMail(t, s, "ann", []byte("mail"))
}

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
	must(t, sparsetest.WriteFile(path+"-before", empty))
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

// openCompacting opens a new store that is compacted all the time, and compares each new file with the old one.
// A change that a compaction would lose therefore fails the test of whatever makes the change.
func openCompacting(t testing.TB, disk string, o storage.Options) storagetest.Engine {
	t.Helper()
	folder, err := os.MkdirTemp(disk, "")
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(filepath.Join(folder, "holdmail.db"), Options{Options: o, tuning: file.Tuning{Compacted: func(from, to *bbolt.DB) {
		want := slices.DeleteFunc(contentOf(t, from), func(line string) bool { return strings.Contains(line, `"closed"`) || strings.HasPrefix(line, "copied") })
		if got := contentOf(t, to); !slices.Equal(got, want) {
			t.Errorf("the new file has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}}})
	if err != nil {
		t.Fatal(err)
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			_, err := s.Compact(context.Background())
			switch {
			case errors.Is(err, storage.ErrClosed):
				return
			case err != nil && !errors.Is(err, file.ErrBusy) && !errors.Is(err, format.ErrCopying):
				t.Error(err)
				return
			}
		}
	}()
	t.Cleanup(func() {
		s.Close()
		<-stopped
		os.RemoveAll(folder) // makes room for the next test
	})
	return storagetest.Engine{
		Mail: s.Mailbox(), Notes: s.Mailbox(), Policies: s.Mailbox(), Challenges: s.Challenges(), Ledger: s,
		Hooks: s.Hooks(), HookLedger: s.Hooks(), HooksOf: func(c storage.Computer) storagetest.HookStore { return s.Hooks().Of(c) },
		Transfer: s.Transfer(), Rows: s.Rows(), Close: s.Close,
	}
}

func TestStoreIsCompactedWhileItIsUsed(t *testing.T) {
	disk := mountDisk(t, 1<<30) // in memory, because this takes many syncs
	open := func(t testing.TB, o storage.Options) storagetest.Engine { return openCompacting(t, disk, o) }
	storagetest.Run(t, open)
	storagetest.RunNotes(t, open)
	storagetest.RunPolicies(t, open)
	storagetest.RunRows(t, open)
	storagetest.RunHooks(t, open)
	storagetest.RunTransfers(t, open)
}
