package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/salvage"
	"github.com/holdmail/holdmail/storage/clock"
)

// moment is a store in use, between two changes.
type moment struct {
	pages [][]byte          // the start of the file, with all pages in use; moments share the pages that are equal
	mail  map[string][]byte // the bodies by id
}

// file returns a copy of the pages.
func (m moment) file() []byte { return slices.Concat(m.pages...) }

// pagePool keeps each distinct page once, under its content.
type pagePool map[string][]byte

// read returns the pages in the first bytes of a file.
func (p pagePool) read(t testing.TB, path string, size int) (found [][]byte) {
	t.Helper()
	file, err := os.ReadFile(path)
	must(t, err)
	for page := range slices.Chunk(file[:min(len(file), size)], pageBytes) {
		if p[string(page)] == nil {
			p[string(page)] = bytes.Clone(page)
		}
		found = append(found, p[string(page)])
	}
	return found
}

// liveHistory returns a store after each of its deposits and removals. The seed also chooses the sizes, whether mail is
// removed, and whether time passes. If o allows a redo log, that has up to three changes at a time.
func liveHistory(t *testing.T, o Options, seed uint64) (all []moment) {
	r, now := rand.New(rand.NewPCG(seed, 1)), clock.NewFake(time.Now())
	o.Clock = now
	size := 1 << 20
	if o.isLogged() {
		o.tuning.RedoBytes = 512 << 10 // a longer one would only make the copies larger
		size += o.tuning.RedoBytes
	}
	path := t.TempDir() + "/holdmail.db"
	s := mustOpen(t, path, o)
	mail, waiting, pool := map[string][]byte{}, []string{}, pagePool{}
	for i := range 40 {
		if i%3 == 0 {
			s.commitOverlay(t)
		}
		now.Advance(time.Duration(seed%2) * time.Millisecond)
		if seed%3 == 0 && i > 10 && r.IntN(3) == 0 {
			at := r.IntN(len(waiting))
			_, err := s.Mailbox().Remove(t.Context(), "ann", waiting[at:at+1])
			must(t, err)
			delete(mail, waiting[at])
			waiting = slices.Delete(waiting, at, at+1)
		} else {
			body := bytes.Repeat([]byte{byte(i)}, []int{300, 4100, 1500, 20_000}[r.IntN(1+int(seed%4))])
			id := s.mustAdd(t, body, "ann")[0]
			mail[id], waiting = body, append(waiting, id)
		}
		s.awaitWriter(t)
		all = append(all, moment{pool.read(t, path, size), maps.Clone(mail)})
	}
	return all
}

// lacking counts the messages that waited during all moments, and that a store does not deliver.
func lacking(t *testing.T, s *Store, during []moment) (n int) {
	var delivered [][]byte
	for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
		var body bytes.Buffer
		if err == nil {
			if _, err := m.Body.WriteTo(&body); err == nil {
				delivered = append(delivered, body.Bytes())
			}
		}
	}
	for id, body := range during[0].mail {
		if during[len(during)-1].mail[id] != nil && !slices.ContainsFunc(delivered, func(b []byte) bool { return bytes.Equal(b, body) }) {
			n++
		}
	}
	return n
}

func TestACopyOfAStoreInUseIsDamagedAndSalvageHelps(t *testing.T) {
	bothWays(t, testACopyOfAStoreInUseIsDamagedAndSalvageHelps)
}

func testACopyOfAStoreInUseIsDamagedAndSalvageHelps(t *testing.T, o Options) {
	step := 2
	if o.isLogged() { // its files are larger
		step = sized(5, 1)
	}
	splice := func(first, rest moment) []byte {
		return slices.Concat(first.file()[:2*pageBytes], rest.file()[2*pageBytes:])
	}
	for _, tt := range []struct {
		name     string
		copy     func(during []moment) []byte
		complete bool // each message is on some page
		earlier  bool // it may be a whole earlier state, which nothing can tell from the last one
	}{
		{"old first pages", func(m []moment) []byte { return splice(m[0], m[len(m)-1]) }, true, false},
		{"new first pages", func(m []moment) []byte { return splice(m[len(m)-1], m[0]) }, true, true},
		{"each page later than the one before", func(m []moment) []byte {
			file := m[len(m)-1].file()
			used := len(bytes.TrimRight(file, "\x00")) / pageBytes
			for page := range used {
				copy(file[page*pageBytes:][:pageBytes], m[page*len(m)/used].pages[page])
			}
			return file
		}, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			refused := 0
			for seed := range uint64(4) {
				all := liveHistory(t, o, seed)
				for from := 15; from < 30; from += step {
					during := all[from : from+2+from%9]
					what, file := fmt.Sprint("seed ", seed, " from ", from), tt.copy(during)
					if s, err := Open(writeStore(t, file), smallOptions()); err != nil {
						refused++
						if !errors.Is(err, storage.ErrDamaged) || !strings.Contains(err.Error(), `with "holdmail salvage"`) {
							t.Errorf("%s: Open = %v, want damage and salvage", what, err)
						}
					} else if n := lacking(t, s, during); s.Close() != nil || n > 0 && s.file.Damages.Count() == 0 && !tt.earlier {
						t.Errorf("%s: the store lacks %d messages, and reports no damage", what, n)
					}
					path, reported := writeStore(t, file), false
					_, err := Salvage(t.Context(), path, path+".new", smallOptions(), func(string) { reported = true })
					must(t, err)
					s := mustOpen(t, path+".new", smallOptions())
					if n := lacking(t, s, during); n > 0 && (tt.complete || !reported) {
						t.Errorf("%s: the salvaged store lacks %d messages; a loss is reported: %v", what, n, reported)
					}
					must(t, s.Close())
				}
			}
			if refused == 0 {
				t.Error("Open has refused no copy")
			}
		})
	}
}

// A backup tool has read all before the log when a commit takes the log in. Only the log then has the changes before it.
func TestSalvageOfACopyUsesTheRecordsOfAnEarlierCommit(t *testing.T) {
	for name, withLate := range map[string]bool{"a record follows the commit": true, "no record follows": false} {
		t.Run(name, func(t *testing.T) {
			w := newWorkloadWithoutLog(t, 30)
			w.do(w.add("freed", 200_000, "ann"))
			w.beginLog()
			w.do(w.remove("freed", "ann"), w.setRow("x1", "a later record overwrites this one"))
			w.do(w.add("small", 300, "ann"), w.add("large", 5000, "ann"), w.add("shared", 300, "ann", "bob"), w.add("removed", 300, "cid"))
			w.do(w.remove("removed", "cid"), func() error { _, err := w.deliver(t, labelled("webhook", 3000), "hook"); return err })
			confirmed, front := w.now(), w.crash()[:w.logState(t).place.Offset]
			w.do(w.add("photo", 30_000, "bob"))
			if withLate {
				w.do(w.add("late", 100, "bob"))
			}
			path := writeStore(t, slices.Concat(front, w.crash()[len(front):]))
			_, err := Salvage(t.Context(), path, path+".new", w.options, func(string) {})
			must(t, err)
			got := servedBy(t, mustOpen(t, path+".new", w.options))
			for _, key := range confirmed.changedKeys(got) {
				if confirmed[key] != "" && !strings.HasPrefix(key, "row") {
					t.Errorf("%s is %q, want %q", key, got[key], confirmed[key])
				}
			}
			if id := got.id("mail cid", "removed"); id != nil {
				t.Errorf("message %s is back, although the log has its removal", id)
			}
		})
	}
}

func TestSalvageCopiesMailWithoutAnyRoot(t *testing.T) {
	bothWays(t, testSalvageCopiesMailWithoutAnyRoot)
}

func testSalvageCopiesMailWithoutAnyRoot(t *testing.T, o Options) {
	all := liveHistory(t, o, 1)
	last := all[len(all)-1:]
	file := last[0].file()
	for page := range slices.Chunk(file, pageBytes) {
		if bytes.Contains(page, format.SecretKey) {
			clear(page)
		}
	}
	path := writeStore(t, file)
	_, err := Salvage(t.Context(), path, path+".new", smallOptions(), func(string) {})
	must(t, err)
	if n := lacking(t, mustOpen(t, path+".new", smallOptions()), last); n > 0 {
		t.Errorf("the salvaged store lacks %d messages, want none", n)
	}
}

// badStart is a disk that cannot read the first page of a file.
type badStart struct{ io.ReaderAt }

func (r badStart) ReadAt(b []byte, at int64) (int, error) {
	if at < pageBytes {
		return 0, syscall.EIO
	}
	return r.ReaderAt.ReadAt(b, at)
}

func TestSalvageGoesOnWithoutAFirstPageThatTheDiskCannotRead(t *testing.T) {
	bothWays(t, testSalvageGoesOnWithoutAFirstPageThatTheDiskCannotRead)
}

func testSalvageGoesOnWithoutAFirstPageThatTheDiskCannotRead(t *testing.T, o Options) {
	all := liveHistory(t, o, 1)
	last, to := all[len(all)-1:], t.TempDir()+"/new.db"
	file := last[0].file()
	found, err := salvage.New(t.Context(), badStart{bytes.NewReader(file)}, int64(len(file)), smallOptions().ofSalvage(func(string) {}))
	must(t, err)
	_, err = rebuild(t.Context(), found, to, smallOptions())
	must(t, err)
	if n := lacking(t, mustOpen(t, to, smallOptions()), last); n > 0 {
		t.Errorf("the salvaged store lacks %d messages, want none", n)
	}
}

func TestACopyOrACompactionOfAStoreInUseGivesTheVerdict(t *testing.T) {
	path := newStoreFile(t, true)
	s := mustOpen(t, path, smallOptions())
	var root int
	must(t, s.file.View(func(tx *layered.Tx) error { root = int(tx.Bucket(format.LogBucket).Root()); return nil }))
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	defer f.Close()
	_, err = f.WriteAt(make([]byte, pageBytes), int64(root)*pageBytes)
	must(t, err)
	_, errCopy := s.Copy(t.Context(), func(int64) {})
	_, errCompact := s.Compact(t.Context())
	for _, err := range []error{errCopy, errCompact} {
		if v, ok := errors.AsType[*boltfile.Verdict](err); !ok || v.Fault != boltfile.Damaged {
			t.Errorf("got %v, want the verdict that the store is damaged", err)
		}
	}
	before, errBefore := f.Stat()
	now, errNow := os.Stat(path)
	if must(t, errors.Join(errBefore, errNow)); !os.SameFile(before, now) {
		t.Error("the file is replaced")
	}
}
