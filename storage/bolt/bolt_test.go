package bolt_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func open(t testing.TB, path string, o storage.Options) storagetest.Engine {
	t.Helper()
	return engine(t, openWith(t, path, bolt.Options{Options: o}))
}

func openWith(t testing.TB, path string, o bolt.Options) *bolt.Store {
	t.Helper()
	o.DiskTimeout = 10 * time.Minute
	s, err := bolt.Open(path, o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func engine(t testing.TB, s *bolt.Store) storagetest.Engine {
	t.Cleanup(func() { s.Close() })
	return storagetest.Engine{
		Mail: s.Mailbox(), Notes: s.Mailbox(), Policies: s.Mailbox(), Challenges: s.Challenges(), Ledger: s,
		Hooks: s.Hooks(), HookLedger: s.Hooks(), HooksOf: func(c storage.Computer) storagetest.HookStore { return s.Hooks().Of(c) },
		Transfer: s.Transfer(), Rows: s.Rows(), Close: s.Close, PolicyRoom: s.Mailbox(), Figures: s.Figures,
	}
}

func openMemory(t testing.TB, o storage.Options) storagetest.Engine {
	t.Helper()
	s, err := bolt.OpenMemory(bolt.Options{Options: o})
	if err != nil {
		t.Fatal(err)
	}
	return engine(t, s)
}

// openNew opens a new store in a folder of its own.
func openNew(t testing.TB, o storage.Options) storagetest.Engine {
	folder, err := os.MkdirTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	return open(t, filepath.Join(folder, "holdmail.db"), o)
}

func TestBolt(t *testing.T) { storagetest.Run(t, openNew) }

func TestBoltTransfers(t *testing.T) { storagetest.RunTransfers(t, openNew) }

func TestBoltHooks(t *testing.T) { storagetest.RunHooks(t, openNew) }

func TestBoltRows(t *testing.T) { storagetest.RunRows(t, openNew) }

func TestBoltNotes(t *testing.T) { storagetest.RunNotes(t, openNew) }

func TestMemoryNotes(t *testing.T) { storagetest.RunNotes(t, openMemory) }

func TestBoltPolicies(t *testing.T) { storagetest.RunPolicies(t, openNew) }

func TestMemoryPolicies(t *testing.T) { storagetest.RunPolicies(t, openMemory) }

func TestMemory(t *testing.T) { storagetest.Run(t, openMemory) }

func TestMemoryHooks(t *testing.T) { storagetest.RunHooks(t, openMemory) }

// durable returns a place for a store that is stopped, crashed and opened again.
func durable(t testing.TB) storagetest.Durable {
	return durableWith(t, func(o bolt.Options) bolt.Options { return o })
}

func durableWith(t testing.TB, change func(bolt.Options) bolt.Options) storagetest.Durable {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	var last *bolt.Store
	return storagetest.Durable{
		Open: func(t testing.TB, o storage.Options) storagetest.Engine {
			last = openWith(t, path, change(bolt.Options{Options: o}))
			return engine(t, last)
		},
		Crash: func(t testing.TB) { replaceByCopy(t, path, last.Crash(t)) },
		Damage: func(t testing.TB, text string) {
			raw, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			raw = bytes.ReplaceAll(raw, []byte(text), make([]byte, len(text)))
			if err := sparsetest.WriteFile(path, raw); err != nil {
				t.Fatal(err)
			}
		},
	}
}

func TestBoltExpired(t *testing.T) { storagetest.RunExpired(t, openNew, durable) }

func TestBoltRestarts(t *testing.T) { storagetest.RunDurable(t, durable) }

func TestBoltHooksRestarts(t *testing.T) { storagetest.RunDurableHooks(t, durable) }

// A store in memory has no redo log, so the tests above have run the other suites without one.
func TestBoltWithoutALog(t *testing.T) {
	durable := func(t testing.TB) storagetest.Durable { return durableWith(t, bolt.OptionsWithoutLog) }
	storagetest.RunTransfers(t, openMemory)
	storagetest.RunRows(t, openMemory)
	storagetest.RunPolicyRoom(t, openMemory)
	storagetest.RunExpired(t, openMemory, durable)
	storagetest.RunDurable(t, durable)
	storagetest.RunDurableHooks(t, durable)
}

// Records and commits take turns, so most calls find a part of the store in the overlay and a part in the file.
func TestBoltWithALogOfTwoRecords(t *testing.T) {
	open := func(t testing.TB, o storage.Options) storagetest.Engine {
		s, err := bolt.OpenMemory(bolt.OptionsWithShortLog(bolt.Options{Options: o}))
		if err != nil {
			t.Fatal(err)
		}
		return engine(t, s)
	}
	durable := func(t testing.TB) storagetest.Durable { return durableWith(t, bolt.OptionsWithShortLog) }
	storagetest.Run(t, open)
	storagetest.RunTransfers(t, open)
	storagetest.RunHooks(t, open)
	storagetest.RunRows(t, open)
	storagetest.RunNotes(t, open)
	storagetest.RunPolicies(t, open)
	storagetest.RunPolicyRoom(t, open)
	storagetest.RunExpired(t, open, durable)
	storagetest.RunDurable(t, durable)
	storagetest.RunDurableHooks(t, durable)
}

// replaceByCopy replaces the file by a copy. The copy is what a crash at this moment would
// leave, because a store that has the old file open can no longer change it.
func replaceByCopy(t testing.TB, path string, raw []byte) {
	t.Helper()
	if err := sparsetest.WriteFile(path+".copy", raw); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".copy", path); err != nil {
		t.Fatal(err)
	}
}
