package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/durable"
)

// The layout of the file. A file of version 1 has only a ledger.
//
//	holdmail-ledger   schema; since, in Unix milliseconds; open, which outlasts a crash;
//	                  redo, the id of the redo log and the number of the commit that it follows
//	entries           the ledger, which the type ledger describes
//	log               number -> the record of a delivery
//	requests          number -> the sealed request; see spacers
const (
	schemaVersion = 3
	closedVersion = 2 // the version of a file without a redo log, which earlier releases can open
)

var (
	headTree    = []byte("holdmail-ledger")
	ledgerTree  = []byte("entries")
	logTree     = []byte("log")
	requestTree = []byte("requests")
	schemaKey   = []byte("schema")
	sinceKey    = []byte("since")
	openKey     = []byte("open")
	redoKey     = []byte("redo")
)

// Open opens the journal at path, and creates the file if it does not exist. The folder must
// exist. Only the owner can read a new file, and the deliveries in it are encrypted with the
// pairing key. Open returns ErrInUse if another process has the file open. For a file that is
// damaged, another program's, or on a disk that cannot serve it, the error wraps a *boltfile.Verdict.
// If the changes from before a crash are damaged, Open keeps the rest, and fails once.
func Open(path string, key seal.Key, limits Limits) (*Journal, error) {
	j, err := open(path, key, limits)
	if err != nil {
		return nil, fmt.Errorf("opening the journal %s: %w", path, judge(path, err))
	}
	return j, nil
}

// Files returns the paths of all files that the journal at path may have. Remove them in this order.
func Files(path string) []string { return []string{path, path + redoSuffix, path + resultsSuffix} }

func open(path string, key seal.Key, limits Limits) (*Journal, error) {
	facts, err := newCipher(key)
	if err != nil {
		return nil, err
	}
	if err := verify(path); err != nil {
		return nil, err
	}
	db, err := openForWriting(path)
	if err != nil {
		return nil, err
	}
	j := &Journal{db: db, path: path, cipher: facts, limits: limits, ledger: ledger{shares: shares{}}, log: usage{shares: shares{}}}
	j.redo.path = path + redoSuffix
	lost, err := j.loadOverlay()
	if lost {
		j.recordLostRedo(time.Now())
	}
	if err == nil {
		err = j.initialize()
	}
	if err == nil {
		err = durable.SyncNames(filepath.Dir(path))
	}
	if err == nil {
		err = j.count()
	}
	if err == nil && lost {
		err = errRedoLost
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return j, nil
}

// openForWriting opens a file that is verified, empty or missing. If a full disk cuts off the initial pages, it truncates
// the file, which the next start would otherwise report as damaged.
func openForWriting(path string) (*bbolt.DB, error) {
	db, err := boltfile.Open(path, bbolt.Options{
		Timeout: lockTimeout, PageSize: pages.Size, FreelistType: bbolt.FreelistMapType,
		OpenFile:       durable.OpenFile,
		NoFreelistSync: true, // the freelist can be long after many deliveries were removed; Close writes it
	})
	if st, errStat := os.Stat(path); durable.IsFull(err) && errStat == nil && st.Size() < newFileBytes {
		err = errors.Join(err, os.Truncate(path, 0))
	}
	return db, err
}

// newFileBytes is the size of a bbolt file before its first commit.
const newFileBytes = 4 * pages.Size

// lockTimeout is how long Open waits for another process to close the file.
const lockTimeout = time.Second

// firstCommit is the number of the commit that creates the trees. A later state without them is not a new file.
const firstCommit = 2

// initialize creates the trees in a new file, and the missing ones in a file of version 1. It
// refuses the file of another program. A file that has all trees opens on a full disk too.
func (j *Journal) initialize() error {
	hasTrees := false
	err := j.commit(func(tx *bbolt.Tx) error {
		first, _ := boltfile.Wrap(tx.Cursor().Bucket()).Cursor().First()
		isNew := first == nil && tx.ID() == firstCommit
		if !isNew {
			if err := checkHead(tx); err != nil {
				return err
			}
		}
		hasTrees = boltfile.TreeOf(tx, requestTree).Exists()
		for _, name := range [][]byte{headTree, ledgerTree, logTree, requestTree} {
			if _, err := tx.CreateBucketIfNotExists(name); err != nil {
				return err
			}
		}
		if err := j.ledger.loadForgotten(boltfile.TreeOf(tx, ledgerTree), isNew); err != nil {
			return err
		}
		if err := j.loadSince(boltfile.TreeOf(tx, headTree), time.Now()); err != nil {
			return err
		}
		head := boltfile.TreeOf(tx, headTree)
		j.interrupted.Store(head.Get(openKey) != nil)
		return head.Put(openKey, []byte{1})
	})
	if hasTrees && durable.IsFull(err) {
		return nil
	}
	return err
}

func checkHead(tx *bbolt.Tx) error {
	head := boltfile.TreeOf(tx, headTree)
	if !head.Exists() || !boltfile.TreeOf(tx, ledgerTree).Exists() {
		return fmt.Errorf("a bucket is missing: %w", storage.ErrDamaged) // judge finds out whose file it is
	}
	switch got := head.Get(schemaKey); {
	case len(got) != 1 || got[0] < 1:
		return fmt.Errorf("its version is %v: %w", got, storage.ErrDamaged)
	case got[0] > schemaVersion:
		return fmt.Errorf("its version is %d, and this holdmail reads %d: run the newer holdmail that wrote it", got[0], schemaVersion)
	}
	return nil
}

// count computes the usage counters of the ledger and the log from the file.
func (j *Journal) count() error {
	return j.view(func(t trees) error {
		for key, value := range t.ledger.walk(forwards, nil) {
			if string(key) != forgottenKey {
				j.ledger.add(key, value, 1)
			}
		}
		for key, record := range t.log.walk(forwards, nil) {
			j.log.add(j.head(key, record))
		}
		return nil
	})
}

// Close commits the redo log and closes the file. It writes the list of free pages, which makes the next Open fast. A full
// disk may be too full for both. The next Open does not need the list, and finds the changes in the redo log.
func (j *Journal) Close() error {
	if j.isReadOnly() {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.redo.close()
	if j.overlay.Load() != nil { // a commit of its own needs no space for the list, and outlasts damage to the last one
		_ = j.commit(changes{}.writeTo)
	}
	j.db.NoFreelistSync = false
	_ = j.commit(func(tx *bbolt.Tx) error {
		if j.Interrupted() {
			return nil
		}
		return boltfile.TreeOf(tx, headTree).Delete(openKey)
	})
	return j.db.Close()
}

// Interrupted reports whether a process has ended without closing the journal, so that it may have handed over deliveries
// that it has not saved. That holds, also for later processes, until one calls Recovered.
func (j *Journal) Interrupted() bool { return j.interrupted.Load() }

// Recovered notes that all deliveries from before an interruption have been fetched again.
func (j *Journal) Recovered() { j.interrupted.Store(false) }

// judgeDamage passes an error about a damaged page through judge, and returns any other error unchanged.
func (j *Journal) judgeDamage(err error) error {
	if errors.Is(err, storage.ErrDamaged) {
		return judge(j.path, err)
	}
	return err
}

// judge diagnoses why using the file at path failed with err.
func judge(path string, err error) error {
	if errors.Is(err, berrors.ErrTimeout) { // the wait for the file's lock has timed out
		return ErrInUse
	}
	err = boltfile.Judge(context.Background(), path, boltfile.Journal, err)
	if errors.Is(err, storage.ErrDamaged) {
		return unreadable{err}
	}
	return err
}

// unreadable is a verdict that matches ErrDamaged.
type unreadable struct{ error }

func (u unreadable) Unwrap() []error { return []error{u.error, ErrDamaged} }

// verify returns an error if bbolt cannot read a file. After a crash bbolt reads the whole file in a
// goroutine of its own, and a damaged page would end the process there with a stack trace.
func verify(path string) error {
	if st, err := os.Stat(path); errors.Is(err, os.ErrNotExist) || err == nil && st.Size() == 0 {
		return nil // bbolt writes a new one
	}
	db, err := boltfile.Open(path, bbolt.Options{Timeout: lockTimeout, ReadOnly: true}) // locks the file
	if err != nil {
		return err
	}
	defer db.Close()
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return verifyPages(file)
}

func verifyPages(file *os.File) error {
	st, err := file.Stat()
	if err != nil {
		return err
	}
	f := pages.Open(file, st.Size())
	states, err := f.States()
	if err != nil {
		return err
	}
	if last := states[0]; last.ListsFreePages() {
		return cmp.Or(f.Complete(last), f.VerifyFree(last))
	}
	return f.Verify(context.Background(), states[0], func(err error) error { return err })
}

var errReadOnly = errors.New("the journal is open only for reading")

// OpenReadOnly returns the journal at path for a program that only looks at its log. Unlike Open, it writes nothing, and
// costs the same for a log of any size. The file is open only during each read, which is much shorter than the time that
// Open waits for it. OpenReadOnly and each read return ErrInUse while another process has the journal from Open.
//
// Usage of such a journal is meaningless, its methods that write fail, and it need not be closed.
func OpenReadOnly(path string, key seal.Key) (*Journal, error) {
	facts, err := newCipher(key)
	if err != nil {
		return nil, err
	}
	j := &Journal{path: path, cipher: facts, redo: redoLog{path: path + redoSuffix}}
	if _, err := j.loadOverlay(); err != nil { // Open reports a loss
		return nil, fmt.Errorf("opening the journal %s: %w", path, err)
	}
	return j, nil
}

func (j *Journal) isReadOnly() bool { return j.db == nil }

// viewClosed opens the file for one transaction.
func (j *Journal) viewClosed(fn func(*bbolt.Tx) error) error {
	db, err := boltfile.Open(j.path, bbolt.Options{Timeout: lockTimeout, ReadOnly: true})
	if err != nil {
		return judge(j.path, err)
	}
	err = boltfile.View(db, func(tx *bbolt.Tx) error {
		if err := checkHead(tx); err != nil {
			return err
		}
		if !boltfile.TreeOf(tx, logTree).Exists() {
			return errors.New("it is of an older holdmail, and gets its log when holdmail pull runs")
		}
		return fn(tx)
	})
	return j.judgeDamage(errors.Join(err, db.Close()))
}
