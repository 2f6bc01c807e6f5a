//go:build long

package bolt

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

// TestALargeStoreIn2GiB runs itself as a 32-bit program with 2 GiB of address space. That fills a store of 600 MiB, which
// bbolt maps like the largest one. With HOLDMAIL_LARGEST=1 it goes on until the file cannot grow.
func TestALargeStoreIn2GiB(t *testing.T) {
	runIn2GiB(t, useLargeStore)
}

// runIn2GiB runs the present test again as a 32-bit program with 2 GiB of address space, and calls test there.
func runIn2GiB(t *testing.T, test func(*testing.T)) {
	const variable = "HOLDMAIL_TEST_2GIB"
	if os.Getenv(variable) != "" {
		test(t)
		return
	}
	program := filepath.Join(t.TempDir(), "test")
	build := exec.Command("go", "test", "-c", "-tags", "slow,long", "-o", program)
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOARCH="+cmp.Or(map[string]string{"amd64": "386", "arm64": "arm"}[runtime.GOARCH], runtime.GOARCH))
	run := exec.Command("sh", "-c", `ulimit -v 2097152 && exec "$@"`, "sh", program, "-test.v", "-test.run=^"+t.Name()+"$")
	run.Env = append(os.Environ(), variable+"=1")
	for _, cmd := range []*exec.Cmd{build, run} {
		out, err := cmd.CombinedOutput()
		if t.Logf("%s", out); err != nil {
			t.Fatal(err)
		}
	}
}

func useLargeStore(t *testing.T) {
	path, o := filepath.Join(t.TempDir(), "holdmail.db"), smallOptions()
	o.Caps.TotalBytes, o.Caps.RecipientBytes = 2<<30, 2<<30
	s := mustOpen(t, path, o)
	ids := fillLargeStore(t, s)
	backup := saveCopy(t, func() (*os.File, error) { return s.Copy(t.Context(), func(int64) {}) })
	if _, err := s.Compact(t.Context()); err == nil || !strings.Contains(err.Error(), "no address space") {
		t.Errorf("Compact = %v, want that the copy cannot be mapped", err)
	}
	must(t, s.Close())
	must(t, os.Remove(saveCopy(t, func() (*os.File, error) { return CopyFile(t.Context(), path, func(int64) {}) })))
	r, err := PrepareRestore(t.Context(), backup, path, o)
	must(t, errors.Join(err, os.Remove(backup)))
	if must(t, r.Close()); r.Held.Messages != int64(len(ids)) {
		t.Errorf("the backup has %d of %d messages", r.Held.Messages, len(ids))
	}

	s = mustOpen(t, path, o)
	const left = 185 // the largest copy that is mapped
	s.mustRemove(t, "ann", ids[left:])
	s.mustAdd(t, []byte("new"), "bob")
	done, err := s.Compact(t.Context())
	must(t, err)
	t.Logf("%d messages of 1 MiB: %+v", left, done)
	if found, err := s.verifyWhole(t.Context()); err != nil || found.Held.Messages != left+1 {
		t.Errorf("%d messages are left, %v; want %d", found.Held.Messages, err, left+1)
	}
}

func fillLargeStore(t *testing.T, s *Store) (ids []string) {
	e := storage.Envelope{Recipients: []string{"ann"}, Body: bytes.Repeat([]byte("mail"), 1<<18)}
	for len(ids) < 600 || os.Getenv("HOLDMAIL_LARGEST") != "" {
		added, err := s.Mailbox().AddAll(t.Context(), []storage.Envelope{e, e, e, e})
		if errors.Is(err, storage.ErrDiskFull) && len(ids) > 980 { // more than the settings accept
			break
		}
		must(t, err)
		ids = append(ids, slices.Concat(added...)...)
	}
	return ids
}

func saveCopy(t *testing.T, copyStore func() (*os.File, error)) (path string) {
	t.Helper()
	from, err := copyStore()
	must(t, err)
	defer from.Close()
	path = filepath.Join(t.TempDir(), "backup.db")
	must(t, sparsetest.Copy(path, from))
	return path
}

// The sizes are one that cannot be mapped, one that is negative in 32 bits, and one that is small in 32 bits.
func TestAFileThatIsTooLargeFor32BitsIsNotDamaged(t *testing.T) {
	runIn2GiB(t, func(t *testing.T) {
		for _, size := range []int64{1536 << 20, 2560 << 20, 4<<30 + 8<<10} {
			useTooLargeFile(t, size)
		}
	})
}

func TestSalvageShrinksAFileThatIsTooLargeFor32Bits(t *testing.T) {
	runIn2GiB(t, func(t *testing.T) {
		large := newStoreOfOneMessage(t)
		must(t, os.Truncate(large, 2<<30))
		done, err := Salvage(t.Context(), large, large+".small", smallOptions(), func(what string) { t.Errorf("salvage has lost %s", what) })
		if err != nil || done.Held.Messages != 1 {
			t.Errorf("salvage has copied %d messages, %v; want 1", done.Held.Messages, err)
		}
	})
}

func newStoreOfOneMessage(t *testing.T) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	s.mustAdd(t, []byte("mail"), "ann")
	must(t, s.Close())
	return path
}

func useTooLargeFile(t *testing.T, size int64) {
	ctx, o := t.Context(), smallOptions()
	large, small := newStoreOfOneMessage(t), newStoreOfOneMessage(t)
	must(t, os.Truncate(large, size))
	ways := map[string]func() error{
		"Open":         func() error { _, err := Open(large, o); return err },
		"Inspect":      func() error { return Inspect(ctx, large) },
		"IsEmpty":      func() error { _, err := IsEmpty(large); return err },
		"CopyFile":     func() error { _, err := CopyFile(ctx, large, func(int64) {}); return err },
		"ReadWaiting":  func() error { _, err := ReadWaiting(large, o.Clock, 1, ""); return err },
		"HasLaterMail": func() error { _, _, err := HasLaterMail(large, small); return err },
	}
	if size >= 2<<30 { // a smaller backup is copied first, which would write all of it
		ways["a restore from"] = func() error { _, err := PrepareRestore(ctx, large, small, o); return err }
	}
	for name, use := range ways {
		err := use()
		if v, ok := errors.AsType[*boltfile.Verdict](err); !ok || v.Fault != boltfile.TooLarge || errors.Is(err, storage.ErrDamaged) {
			t.Errorf("%d bytes: %s returns %v, want the verdict TooLarge", size, name, err)
		}
	}
	if got, err := file.Size(large); got != size {
		t.Errorf("the file has %d bytes, %v; want %d", got, err, size)
	}

	r, err := PrepareRestore(ctx, small, large, o)
	must(t, err)
	defer r.Close()
	if v, ok := errors.AsType[*boltfile.Verdict](r.Unusable); !ok || v.Fault != boltfile.TooLarge {
		t.Errorf("%d bytes: a restore finds %v, want the verdict TooLarge", size, r.Unusable)
	}
	kept, err := r.Replace()
	must(t, err)
	if got, err := file.Size(kept); got != size {
		t.Errorf("a restore has kept %d bytes, %v; want %d", got, err, size)
	}
}
