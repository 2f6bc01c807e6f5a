package journal

import (
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestTheJournalAndItsResultsAreSynced(t *testing.T) {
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
		Name: "a result",
		Want: []string{".", "results"},
		Prepare: func(t *testing.T, folder string) func() error {
			f := &resultsFile{path: filepath.Join(folder, "results")}
			t.Cleanup(func() { f.close() })
			return func() error { return f.add([]result{{}}, true) }
		},
	})
}
