// For ARM, the tests of this package also run in qemu-user, which refuses seccomp filters.

//go:build amd64 || 386

package bolt

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/fsynctest"
)

// syncOfChange is the case of a change to a store with one message for ann. If o allows a redo log, the change is a record.
func syncOfChange(name string, o Options, change func(t *testing.T, s *Store, ids []string) error) fsynctest.Case {
	return fsynctest.Case{Name: name, Want: []string{"holdmail.db"}, Prepare: func(t *testing.T, folder string) func() error {
		s := mustOpen(t, filepath.Join(folder, "holdmail.db"), o)
		ids := s.mustAdd(t, []byte("mail"), "ann")
		s.commitOverlay(t)
		return func() error {
			err := change(t, s, ids)
			if err == nil {
				s.wantOverlay(t)
			} else if o.isLogged() && !strings.Contains(err.Error(), "redo log") {
				t.Errorf("got %v, want the failure of a record", err)
			}
			return err
		}
	}}
}

func TestAChangeSucceedsOnlyOnceItIsSynced(t *testing.T) {
	deposit := func(t *testing.T, s *Store, _ []string) error {
		_, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("mail")})
		return err
	}
	remove := func(t *testing.T, s *Store, ids []string) error {
		_, err := s.Mailbox().Remove(t.Context(), "ann", ids)
		return err
	}
	changes := []fsynctest.Case{
		syncOfChange("a deposit", OptionsWithoutLog(smallOptions()), deposit),
		syncOfChange("a removal", OptionsWithoutLog(smallOptions()), remove),
		syncOfChange("a logged deposit", smallOptions(), deposit),
		syncOfChange("a logged removal", smallOptions(), remove),
	}
	fsynctest.Check(t, append(changes, fsynctest.Case{
		Name: "a compaction",
		Want: []string{"holdmail.db?*", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			s, err := Open(filepath.Join(folder, "holdmail.db"), smallOptions())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { s.Close() }) // it may fail after a failed sync
			s.mustAdd(t, []byte("mail"), "ann")
			return func() error {
				_, err := s.Compact(t.Context())
				return err
			}
		},
	}, fsynctest.Case{
		Name: "a restore without a store",
		Want: []string{"."},
		Prepare: func(t *testing.T, folder string) func() error {
			_, _, backup := backedUp(t)
			r := mustPrepare(t, backup, filepath.Join(folder, "holdmail.db"))
			return func() error {
				_, err := r.Replace()
				return err
			}
		},
	}, fsynctest.Case{
		Name: "a restore in place of a store",
		Want: []string{"."},
		Prepare: func(t *testing.T, folder string) func() error {
			_, _, backup := backedUp(t)
			if err := create(filepath.Join(folder, "holdmail.db")); err != nil {
				t.Fatal(err)
			}
			r := mustPrepare(t, backup, filepath.Join(folder, "holdmail.db"))
			return func() error {
				_, err := r.Replace()
				return err
			}
		},
	})...)
}
