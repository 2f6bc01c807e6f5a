//go:build slow

package bolt

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// openCompacting opens a new store that is compacted all the time, and compares each new file with the old one.
// A change that a compaction would lose therefore fails the test of whatever makes the change.
func openCompacting(t testing.TB, disk string, o storage.Options) storagetest.Engine {
	t.Helper()
	folder, err := os.MkdirTemp(disk, "")
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(filepath.Join(folder, "holdmail.db"), Options{Options: o, compacted: func(from, to *bbolt.DB) {
		want := slices.DeleteFunc(contentOf(t, from), func(line string) bool { return strings.Contains(line, `"closed"`) || strings.HasPrefix(line, "copied") })
		if got := contentOf(t, to); !slices.Equal(got, want) {
			t.Errorf("the new file has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}})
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
			case err != nil && !errors.Is(err, errBusy) && !errors.Is(err, errCopying):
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
