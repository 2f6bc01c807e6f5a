package bolt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

func noProgress(int64) {}

// save writes a copy to a file and returns its path.
func save(t testing.TB, f *os.File, err error) string {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	path := filepath.Join(t.TempDir(), "backup")
	if err := sparsetest.Copy(path, f); err != nil {
		t.Fatal(err)
	}
	return path
}

// The fixture has every kind of record.
func TestACopyHasEverythingButChallengesAndWhatIsValidOnlyInAClosedFile(t *testing.T) {
	closed := filepath.Join(t.TempDir(), "holdmail.db")
	crashed := writeFixture(t, closed, OptionsWithoutLog(smallOptions()))
	crashedWithLog := writeFixture(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	for path, withoutLog := range map[string]string{closed: closed, crashed: crashed, crashedWithLog: crashed} {
		f, err := CopyFile(t.Context(), path, noProgress)
		backup := save(t, f, err)
		want := slices.DeleteFunc(content(t, withoutLog), func(line string) bool {
			return strings.HasPrefix(line, "challenges") || strings.HasPrefix(line, "shares") || strings.Contains(line, `"closed"`)
		})
		if got := content(t, backup); !slices.Equal(got, want) {
			t.Errorf("the copy has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
		raw, err := os.ReadFile(backup)
		if err != nil || strings.Contains(string(raw), "kept") {
			t.Errorf("the copy contains a challenge, %v", err)
		}
	}
}

// Four clients add and remove mail of all sizes while the store is copied again and again.
func TestACopyIsTheStoreAtOneMoment(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	var kept []string
	for i := range 300 {
		kept = append(kept, s.mustAdd(t, make([]byte, 100*i), "ann", fmt.Sprint("bob", i))[0])
	}
	ctx, stop := context.WithCancel(t.Context())
	var g sync.WaitGroup
	for i := range 4 {
		g.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				ids := s.mustAdd(t, make([]byte, n%50*1000), fmt.Sprint("cid", i), "dan")
				// On a fast disk the store would fill up, so later envelopes do not stay.
				stays := n < 200
				if n%3 > 0 || !stays {
					s.mustRemove(t, fmt.Sprint("cid", i), ids[:1])
				}
				if !stays {
					s.mustRemove(t, "dan", ids[1:])
				}
			}
		})
	}
	for range 5 {
		acknowledged := s.mustAdd(t, []byte("the last before the copy"), "ann")
		kept = append(kept, acknowledged...)
		f, err := s.Copy(t.Context(), noProgress)
		backup := mustOpen(t, save(t, f, err), smallOptions())
		if _, err := backup.Recount(t.Context()); err != nil {
			t.Error(err)
		}
		if got := listIDs(t, backup, "ann"); !slices.Equal(got, kept) {
			t.Errorf("the copy has %d messages of %d that were acknowledged before", len(got), len(kept))
		}
	}
	stop()
	g.Wait()
	if files, err := os.ReadDir(filepath.Dir(path)); err != nil || len(files) != 1 {
		t.Errorf("the folder of the store has %v, %v; want only the store", files, err)
	}
}

// A relay that is idle commits nothing. Its mail ages in the backup as well.
func TestACopyHasTheAgeOfTheStore(t *testing.T) {
	o := smallOptions()
	c := clock.NewFake(createdAt())
	o.Clock = c
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.mustAdd(t, []byte("mail"), "ann")
	c.Advance(o.MessageTTL * 2)
	f, err := s.Copy(t.Context(), noProgress)
	backup := save(t, f, err)
	other := clock.NewFake(createdAt()) // the clock of another machine, which is not synchronised
	other.Reboot("boot-2", 0)
	other.SetSynced(false)
	o.Clock = other
	if ids := listIDs(t, mustOpen(t, backup, o), "ann"); len(ids) > 0 {
		t.Errorf("the backup has %d messages that had expired", len(ids))
	}
}

func TestACopyOfAnEmptyStoreIsAStore(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	f, err := s.Copy(t.Context(), noProgress)
	backup := mustOpen(t, save(t, f, err), smallOptions())
	backup.mustAdd(t, []byte("first"), "ann")
	if _, err := backup.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAStoreWithADamagedSecretIsNotCopiedButCanBeReplaced(t *testing.T) {
	raw := fileOf(t, func(s *Store) { s.mustAdd(t, []byte("mail"), "ann") })
	damaged, _ := flip(t, raw, format.KindOf(format.HeadBucket), format.SecretKey, 0)
	path := writeStore(t, damaged)
	if _, err := CopyFile(t.Context(), path, noProgress); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("CopyFile = %v, want %v", err, storage.ErrDamaged)
	}
	if r := mustPrepare(t, writeStore(t, raw), path); r.Known || !errors.Is(r.Unusable, storage.ErrDamaged) {
		t.Errorf("Known = %v and Unusable = %v, want false and %v", r.Known, r.Unusable, storage.ErrDamaged)
	}
}
