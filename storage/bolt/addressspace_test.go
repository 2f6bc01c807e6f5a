//go:build long

package bolt

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

// TestALargeStoreIn2GiB runs itself as a 32-bit program with 2 GiB of address space. That fills a store of 600 MiB, which
// bbolt maps like the largest one. With HOLDMAIL_LARGEST=1 it goes on until the file cannot grow.
func TestALargeStoreIn2GiB(t *testing.T) {
	const variable = "HOLDMAIL_TEST_2GIB"
	if os.Getenv(variable) != "" {
		useLargeStore(t)
		return
	}
	program := filepath.Join(t.TempDir(), "test")
	build := exec.Command("go", "test", "-c", "-tags", "slow,long", "-o", program)
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOARCH="+cmp.Or(map[string]string{"amd64": "386", "arm64": "arm"}[runtime.GOARCH], runtime.GOARCH))
	run := exec.Command("sh", "-c", `ulimit -v 2097152 && exec "$@"`, "sh", program, "-test.v", "-test.run=^TestALargeStoreIn2GiB$")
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
	done, err := s.Compact(t.Context())
	must(t, errors.Join(err, s.Close()))
	t.Logf("%d messages of 1 MiB: %+v", len(ids), done)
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
	if s.mustStream() {
		t.Fatalf("a copy of %d MiB is streamed", left)
	}
	done, err = s.Compact(t.Context())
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
	to, err := os.Create(filepath.Join(t.TempDir(), "backup.db"))
	must(t, err)
	_, err = io.Copy(to, from)
	must(t, errors.Join(err, to.Close()))
	return to.Name()
}
