package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Another process must find the store in use at every moment.
func TestTheFileIsLockedWhileItIsReplaced(t *testing.T) {
	path, o := newPath(t), testOptions()
	s := mustOpen(t, path, o)
	stop := make(chan struct{})
	var g sync.WaitGroup
	g.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
			}
			if _, err := openClosed(path); !errors.Is(err, ErrInUse) {
				t.Errorf("openClosed = %v, want %v", err, ErrInUse)
				return
			}
		}
	})
	for range 10 {
		mustCompact(t, s)
	}
	close(stop)
	g.Wait()
}

func TestTheStoreIsCompactedWhenItWasMostlyFreeForADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, newPath(t), testOptions())
		start := func() (stop func()) {
			ctx, stop := context.WithCancel(t.Context())
			go s.KeepCompact(ctx, func(context.Context) {})
			synctest.Wait()
			return stop
		}
		burst := func() {
			var keys []string
			for range 70 {
				keys = append(keys, s.mustPut(t, make([]byte, 1<<20), "ann")...)
			}
			s.mustRemove(t, keys)
		}
		wantSmall := func(when string, want bool) {
			if size := fileBytes(t, s.path); (size <= 10<<20) != want {
				t.Errorf("%s: the file has %d bytes; want it compacted: %v", when, size, want)
			}
		}
		stop := start()
		burst()
		synctest.Sleep(23 * time.Hour)
		wantSmall("after 23 hours", false)
		synctest.Sleep(time.Hour)
		wantSmall("after a day", true)
		stop()
		burst()
		defer start()()
		wantSmall("after a start", true)
	})
}

func TestAStoreWhoseCopyCannotBeMappedIsNotCompacted(t *testing.T) {
	o := testOptions()
	o.MaxMappedCopy = 1
	s := mustOpen(t, newFileOnDisk(t, true), o)
	if _, err := s.Compact(t.Context()); !errors.Is(err, errUnmappable) {
		t.Errorf("Compact = %v, want %v", err, errUnmappable)
	}
	if files, err := filepath.Glob(s.path + "*"); err != nil || len(files) != 1 {
		t.Errorf("got the files %q, %v; want only the store", files, err)
	}
	s.mustPut(t, []byte("new"), "ann")
}

// The change is made when the first pass has copied everything.
func TestACompactionHasEachChangeThatATaskMakesMeanwhile(t *testing.T) {
	key := []byte("key")
	changes := map[string]func(layered.Tree, format.Path) error{
		"a new key":     func(b layered.Tree, _ format.Path) error { return b.Put([]byte("new"), key) },
		"a removed key": func(b layered.Tree, _ format.Path) error { return b.Delete(key) },
		"a new bucket in its place": func(b layered.Tree, p format.Path) error {
			parent := b.Tx().Top()
			if len(p) > 1 {
				parent = p[:len(p)-1].Find(b.Tx())
			}
			return errors.Join(parent.DeleteBucket(p.Last()), p.Create(b.Tx()))
		},
	}
	for _, p := range format.Trees(format.Version) {
		for name, change := range changes {
			if bytes.Equal(p.Last(), format.HeadBucket) && name == "a new bucket in its place" {
				continue
			}
			t.Run(fmt.Sprintf("%s in %s", name, p.Last()), func(t *testing.T) {
				wantCompactedChange(t, p, key, func(tx *layered.Tx) error { return change(p.Find(tx), p) })
			})
		}
	}
}

func wantCompactedChange(t *testing.T, p format.Path, key []byte, change func(*layered.Tx) error) {
	s := mustOpen(t, newPath(t), withoutLog(testOptions()))
	s.mustRun(t, func(tx *layered.Tx) error { return p.Find(tx).Put(key, key) })
	keys := func() (all []string) {
		must(t, s.View(func(tx *layered.Tx) error {
			return p.Find(tx).ForEach(func(k, _ []byte) error { all = append(all, string(k)); return nil })
		}))
		return all
	}
	var want []string
	c, err := s.newCompaction()
	must(t, err)
	defer c.old.Close()
	changeOnce := sync.OnceFunc(func() { s.mustRun(t, change); want = keys() })
	c.from = func(fn func(*layered.Tx) error) error {
		err := s.View(fn)
		if c.copiedBytes > 0 {
			changeOnce()
		}
		return err
	}
	must(t, c.create())
	must(t, errors.Join(c.run(t.Context()), c.discard()))
	if got := keys(); !c.replaced || !slices.Equal(got, want) {
		t.Errorf("the new file has the keys %q, want %q", got, want)
	}
}
