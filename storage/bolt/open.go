package bolt

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"math/bits"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
	"github.com/holdmail/holdmail/storage/internal/disk"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

const pageBytes = pages.Size // it is the same on every machine, because a card can move to a board with larger pages

// lockTimeout is how long Open waits for another process to close the file.
const lockTimeout = time.Second

func boltOptions() *bbolt.Options {
	return &bbolt.Options{
		Timeout:        lockTimeout,
		PageSize:       pageBytes,
		FreelistType:   bbolt.FreelistMapType,
		NoFreelistSync: true, // Close writes the list, which spares the next Open a scan of the file
	}
}

// liveOptions returns the options for the file of an open store.
func liveOptions() *bbolt.Options {
	o := boltOptions()
	o.InitialMmapSize = initialMapBytes()
	return o
}

// initialMapBytes returns how much of a live file bbolt maps at least. It is much, which spares most files a refit,
// unless address space is short.
func initialMapBytes() int {
	var limit unix.Rlimit
	if bits.UintSize == 32 || unix.Getrlimit(unix.RLIMIT_AS, &limit) != nil || limit.Cur != unix.RLIM_INFINITY {
		return 64 << 20
	}
	return 1 << 30
}

// openFunc has the signature of os.OpenFile.
type openFunc = func(name string, flag int, mode os.FileMode) (*os.File, error)

// openInto returns a function that calls open, or os.OpenFile if that is nil, and also stores the file in *f.
func openInto(f **os.File, open openFunc) openFunc {
	if open == nil {
		open = os.OpenFile
	}
	return func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		*f, err = open(name, flag, mode)
		return *f, err
	}
}

// openCurrent opens a file for writing.
func openCurrent(path string, openFile openFunc) (*bbolt.DB, error) {
	o := liveOptions()
	o.OpenFile = openFile
	if st, err := os.Stat(path); err == nil { // bbolt reports why it fails
		o.FreelistType = freeListFor(st.Size())
	}
	return openLocked(path, o)
}

// openLocked opens a file. While it waits for the file's lock, a restore or a compaction may put another file at
// path. It then returns an error, because the file that it has opened is no longer the store.
func openLocked(path string, o *bbolt.Options) (*bbolt.DB, error) {
	db, f, err := guard.Open(path, *o)
	if errors.Is(err, berrors.ErrTimeout) { // waiting for the file's lock
		return nil, ErrInUse
	}
	if err != nil {
		return nil, err
	}
	if err := isFileAt(f, path); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// create creates an empty store at path, unless path exists. It writes a temporary file in
// the same folder and renames it when it is durable, so that a power cut never leaves a part
// of a store at path. If two processes call create at the same time, both will open the
// same store.
func create(path string) error {
	switch _, err := os.Lstat(path); {
	case err == nil:
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := checkDisk(path); err != nil {
		return err
	}
	folder := filepath.Dir(path)
	f, err := createBeside(path)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails if the file was renamed
	if err := f.Close(); err != nil {
		return err
	}
	if err := initialize(f.Name()); err != nil {
		return fmt.Errorf("creating a new store: %w", err)
	}
	err = durable.MoveNew(f.Name(), path)
	if errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) {
		// Another process has created the store, and may also have removed the temporary file.
		_, errStat := os.Lstat(path)
		return errors.Join(errStat, durable.SyncNames(folder))
	}
	return err
}

// temporarySuffix is added to the name of a store while it is created.
const temporarySuffix = ".new-*"

// createBeside creates an empty file with a temporary name, for a store that is to be at path.
func createBeside(path string) (*os.File, error) {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+temporarySuffix)
	if err == nil {
		disk.WriteInPlace(f) // removals must work on a full disk
	}
	return f, err
}

// MakeTemporaryFolder creates a folder beside the store at path, which must be closed. The caller
// removes it. If a power cut prevents that, the next Open of the store does.
func MakeTemporaryFolder(path string) (string, error) {
	return os.MkdirTemp(filepath.Dir(path), filepath.Base(path)+temporarySuffix)
}

// removeTemporary removes what a power cut left while a store was created or tried. The caller has
// the store open, so another process that is still creating one will use this store, too.
func removeTemporary(path string) {
	left, err := filepath.Glob(path + temporarySuffix)
	if err != nil {
		return // the folder's name is not a valid pattern; the files are small
	}
	for _, name := range left {
		os.RemoveAll(name)
	}
}

// initialize makes the empty or missing file at path an empty store.
func initialize(path string) error {
	o := boltOptions()
	o.OpenFile = func(name string, flag int, mode os.FileMode) (*os.File, error) {
		f, err := os.OpenFile(name, flag, mode)
		if err == nil {
			disk.WriteInPlace(f)
		}
		return f, err
	}
	db, err := bbolt.Open(path, 0o600, o)
	if err != nil {
		return err
	}
	secret := make([]byte, ids.SecretBytes)
	rand.Read(secret) // never fails
	err = layered.Update(db, func(tx *layered.Tx) error {
		if err := format.PutSchema(tx); err != nil {
			return err
		}
		if err := tx.Bucket(format.HeadBucket).Put(format.SecretKey, secret); err != nil {
			return err
		}
		return format.SumHead(tx)
	})
	if err == nil {
		err = db.Sync()
	}
	return errors.Join(err, db.Close())
}

const otherDiskAdvice = ": the database needs another disk, for example with ext4"

// checkDisk returns a Refusal if the disk lacks something that a live store at path needs. The caller checks before it
// puts a file there, because a later start would find that file and not ask again.
func checkDisk(path string) error {
	if err := checkInPlace(path); err != nil {
		return refuse(err, otherDiskAdvice)
	}
	err := durable.SyncNames(filepath.Dir(path))
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return refuse(err, otherDiskAdvice)
	}
	return nil // the caller meets any other error itself
}

// checkInPlace returns an error if the disk lacks something without which a store at path cannot even be written.
func checkInPlace(path string) error {
	return durable.CheckInPlace(filepath.Dir(path), filepath.Base(path)+temporarySuffix)
}

// openToCopy is like openClosed, and also accepts a disk without locks, on which no process can open a store.
func openToCopy(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if errors.Is(filelock.Try(f, filelock.Shared), filelock.ErrUnsupported) {
		return f, nil
	}
	defer f.Close()
	return openClosed(path)
}

// Refusal is an error of Open that another try cannot help: somebody has to do something. The text says what.
type Refusal struct {
	cause  error // its text ends with advice
	advice string
}

func refuse(cause error, advice string) *Refusal {
	return &Refusal{fmt.Errorf("%w%s", cause, advice), advice}
}

// Error implements error.
func (r *Refusal) Error() string { return r.cause.Error() }

// Advice returns the end of the text, which says what to do. A caller that knows more about the machine may replace it.
func (r *Refusal) Advice() string { return r.advice }

// Unwrap returns the underlying error.
func (r *Refusal) Unwrap() error { return r.cause }

// judge returns the verdict of package boltfile on the store at path, whose use has ended with err, which may be nil.
func judge(ctx context.Context, path string, use boltfile.Use, err error) error {
	if errors.Is(err, ErrAddressSpace) { // no space on the disk would help
		return err
	}
	return boltfile.Judge(ctx, path, use, err)
}

// explainRefusal returns a Refusal that says what to do about err, or the verdict on err if another try may help.
func explainRefusal(ctx context.Context, path string, err error) error {
	if _, refused := errors.AsType[*Refusal](err); refused {
		return err
	}
	err = judge(ctx, path, boltfile.Store, err)
	verdict, judged := errors.AsType[*boltfile.Verdict](err)
	switch {
	case judged && verdict.Lasting:
		return &Refusal{err, ": " + verdict.Remedy}
	case errors.Is(err, fs.ErrPermission):
		return refuse(err, fmt.Sprintf(": user %d must own this file and the folder %s, and be allowed to write to both; see chown", os.Geteuid(), filepath.Dir(path)))
	case errors.Is(err, format.ErrNewer), errors.Is(err, errNoFile):
		return refuse(err, "")
	}
	return err
}

// updateHead is format.ChangeHead in a commit of its own, for a file without a redo log.
func updateHead(db *bbolt.DB, change func(*layered.Tx) error) error {
	return layered.Update(db, func(tx *layered.Tx) error { return format.ChangeHead(tx, change) })
}
