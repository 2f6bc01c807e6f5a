package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

var errReadOnly = fmt.Errorf("the file is open only for reading: %w", storage.ErrBroken)

// Read verifies a store that no process has open, and calls use with it. The file does not change, and the disk may be
// full: Update keeps its changes in memory, and Do returns storage.ErrBroken. Until Read returns, Open returns ErrInUse.
//
// The errors are those of Open, without its advice on the path and its owner, which is about a relay.
func Read(ctx context.Context, path string, o Options, use func(*File) error) error {
	err := read(ctx, path, o, use)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errNoFile) {
		return fmt.Errorf("reading %s: %w", path, err)
	}
	return openError(ctx, path, err)
}

func read(ctx context.Context, path string, o Options, use func(*File) error) (err error) {
	f := newFile(path, o)
	defer f.writer.close()
	f.writer.broken.Store(&failure{err: errReadOnly})
	if err := Verify(ctx, path, f.opts.Log); err != nil {
		return err
	}
	if f.db, f.dbFile, _, err = openToInspect(path, LockTimeout); err != nil {
		return err
	}
	defer f.db.Close()
	if f.writer.space, err = diskspace.ForReading(path); err != nil {
		return err
	}
	defer f.writer.space.Close()
	return guard.Do(func() error {
		if err := errors.Join(f.writer.space.Measure(f.db), f.loadState()); err != nil {
			return err
		}
		return use(f)
	})
}

// changeInMemory puts a change into the overlay, and writes no record.
func (f *File) changeInMemory(tx *layered.Tx, change func(*layered.Tx) error) error {
	err := format.ChangeHead(tx, change)
	if err == nil {
		tx.Logged(f.durable.SetOverlay)
	}
	return err
}
