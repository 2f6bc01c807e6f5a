package file

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/internal/disk"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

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
	if err := initialize(f.Name(), nil); err != nil {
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

// initialize makes the empty or missing file at path an empty store. begin, unless it is nil, may change the head.
func initialize(path string, begin func(head layered.Tree) error) error {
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
		head := tx.Bucket(format.HeadBucket)
		err := head.Put(format.SecretKey, secret)
		if err == nil && begin != nil {
			err = begin(head)
		}
		if err != nil {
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

// Build makes a store at path, which must not exist. It passes the head of an empty store to begin, and the temporary
// path of that store to fill. The store gets its name once fill has closed it.
func Build(path string, begin func(head layered.Tree) error, fill func(temporary string) error) error {
	if err := checkInPlace(path); err != nil {
		return fmt.Errorf("%w: salvage to another disk, and copy the result", err)
	}
	folder, err := MakeTemporaryFolder(path)
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	temporary := filepath.Join(folder, "holdmail.db")
	if err := initialize(temporary, begin); err != nil {
		return err
	}
	if err := fill(temporary); err != nil {
		return err
	}
	if err := giveFileToOwner(temporary, filepath.Dir(path)); err != nil {
		return err
	}
	return durable.MoveNew(temporary, path)
}

// giveFileToOwner makes root give a file to the owner of a folder. Other users keep their files, for example in /tmp.
func giveFileToOwner(path, folder string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	// A network disk may refuse that, and the file is complete anyway.
	if err := giveToOwner(f, folder); err != nil && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, errors.ErrUnsupported) {
		return errors.Join(err, f.Close())
	}
	return errors.Join(f.Sync(), f.Close())
}

// createInMemory creates an empty store in a file that has its path only while it is open.
func createInMemory() (f *os.File, path string, err error) {
	const name = "holdmail" // /proc shows this name
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC|unix.MFD_NOEXEC_SEAL)
	if errors.Is(err, unix.EINVAL) { // Linux before 6.3 does not know the second flag
		fd, err = unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	}
	if err != nil {
		return nil, "", os.NewSyscallError("memfd_create", err)
	}
	f, path = os.NewFile(uintptr(fd), name), fmt.Sprint("/proc/self/fd/", fd)
	if _, err := os.Stat(path); err != nil {
		return nil, "", errors.Join(fmt.Errorf("this needs /proc: %w", err), f.Close())
	}
	if err := initialize(path, nil); err != nil {
		return nil, "", errors.Join(err, f.Close())
	}
	return f, path, nil
}
