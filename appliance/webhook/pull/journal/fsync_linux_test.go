package journal

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestTheJournalAndItsRedoLogAreSynced(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "Open",
		Want: []string{"journal", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			key, err := seal.NewKey(false)
			if err != nil {
				t.Fatal(err)
			}
			return func() error {
				j, err := Open(filepath.Join(folder, "journal"), key, Limits{})
				if err == nil {
					t.Cleanup(func() { j.Close() })
				}
				return err
			}
		},
	}, fsynctest.Case{
		Name: "a record",
		Want: []string{"redo", ".", "redo"},
		Prepare: func(t *testing.T, folder string) func() error {
			r := &redoLog{path: filepath.Join(folder, "redo")}
			t.Cleanup(r.close)
			return func() error {
				if err := r.create(); err != nil {
					return err
				}
				if err := r.add(1, []byte("record")); err != nil {
					return err
				}
				return r.sync()
			}
		},
	}, saveIsSynced("Save", (*Journal).Save, Entry{Number: 1}),
		saveIsSynced("a new delivery", (*Journal).SaveUnsynced, Entry{ID: "new"}),
		saveIsSynced("a failure", (*Journal).SaveUnsynced, Entry{Number: 1, Targets: []Target{{State: Refused}}}))
}

// saveIsSynced returns a case in which saving e must sync the redo log. A failed sync must end the log, and lead to a commit.
func saveIsSynced(name string, save func(*Journal, time.Time, ...*Entry) error, e Entry) fsynctest.Case {
	return fsynctest.Case{Name: name, Want: []string{"journal-redo"}, Prepare: func(t *testing.T, folder string) func() error {
		j := openForTest(t, folder)
		if err := j.Save(time.Now(), &Entry{ID: "first"}); err != nil {
			t.Fatal(err)
		}
		return func() error {
			if err := save(j, time.Now(), new(e)); err != nil {
				t.Fatal(err)
			}
			if j.redo.file == nil && j.overlay.Load() == nil {
				return errNeedsCommit
			}
			return nil
		}
	}}
}

func openForTest(t *testing.T, folder string) *Journal {
	t.Helper()
	key, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	j, err := Open(filepath.Join(folder, "journal"), key, Limits{LogBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.Close() })
	return j
}
