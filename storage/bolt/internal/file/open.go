package file

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskwatch"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// Load returns the tables of a file that is being opened. It may call View and Update, and keep the file for later. Its
// error ends the opening.
type Load func(*File) (Tables, error)

// Open opens the store at path, or creates it if path does not exist. The folder must exist. Open verifies the file,
// which may take minutes and ends with ctx, and commits what a crash has left in the redo log.
//
// For a file that is damaged, another program's, too large for a 32-bit program, or on a disk that cannot serve it, the
// error wraps a *boltfile.Verdict. The error wraps a *Refusal if another try cannot help.
func Open(ctx context.Context, path string, o Options, load Load) (*File, error) {
	f, err := open(ctx, path, o.withDefaults(), load)
	return f, openError(ctx, path, err)
}

func open(ctx context.Context, path string, o Options, load Load) (*File, error) {
	if err := create(path); err != nil {
		return nil, err
	}
	if err := Verify(ctx, path, o.Log); err != nil {
		return nil, err
	}
	f, err := OpenVerified(path, o, load)
	if err == nil {
		removeTemporary(path)
	}
	return f, err
}

// OpenVerified is like Open, for a file that Verify has passed or that this process has made. Its errors have no verdict.
func OpenVerified(path string, o Options, load Load) (*File, error) {
	f := newFile(path, o)
	if err := f.open(load); err != nil {
		return nil, err
	}
	return f, nil
}

// OpenMemory opens an empty file that exists only in memory. Unless o asks for one, it has no redo log. It needs /proc.
func OpenMemory(o Options, load Load) (*File, error) {
	memory, path, err := createInMemory()
	if err != nil {
		return nil, err
	}
	o.RedoBytes = cmp.Or(o.RedoBytes, NoRedo)
	f := newFile(path, o)
	f.memory = memory
	if err := f.open(load); err != nil {
		return nil, errors.Join(err, memory.Close())
	}
	return f, nil
}

func newFile(path string, o Options) *File {
	f := &File{opts: o.withDefaults(), path: path, copying: make(chan struct{}, 1)}
	f.Damages.log, f.writer = f.opts.Log, newWriter(f)
	return f
}

// open opens and starts the file. After an error the file is closed.
func (f *File) open(load Load) (err error) {
	if f.absolute, err = filepath.Abs(f.path); err != nil {
		return err
	}
	err = guard.Do(func() (err error) {
		f.db, err = f.openCurrent()
		return err
	})
	if err != nil {
		return err
	}
	f.db.AllocSize = 0 // package diskspace makes the file grow
	if f.writer.space, err = diskspace.New(f.path, f.opts.DiskFloor); err != nil {
		return errors.Join(err, f.db.Close())
	}
	if err := guard.Do(func() error { return f.start(load) }); err != nil {
		return errors.Join(err, f.release())
	}
	return nil
}

// start loads the file and the tables, allocates free space, commits the redo log of a crash, and starts the writer.
func (f *File) start(load Load) (err error) {
	if err := f.loadState(); err != nil {
		return err
	}
	if f.tables, err = load(f); err != nil {
		return err
	}
	w := f.writer
	w.space.Watch = diskwatch.New(f.opts.DiskTimeout, f.opts.Log)
	if err := f.useFile(f.db); err != nil {
		return err
	}
	if err := errors.Join(w.space.FillHoles(), w.space.Grow(diskspace.MinGrowth)); err != nil {
		f.opts.Log.Warn("the disk has too little free space for new mail", "cause", err)
	}
	if err := w.checkpoint(); err != nil {
		f.opts.Log.Warn("the last changes before the crash stay in the redo log until the next commit", "cause", err)
	}
	w.leader.Go(w.lead)
	return nil
}

// loadState reads the redo log and the head.
func (f *File) loadState() error {
	if err := f.loadRedo(); err != nil {
		return err
	}
	return f.View(f.loadHead)
}

func (f *File) loadHead(tx *layered.Tx) (err error) {
	if _, err := format.CheckSchema(tx); err != nil {
		return err
	}
	if err := format.CheckHead(tx); err != nil {
		return err
	}
	head := tx.Bucket(format.HeadBucket)
	if f.secret = bytes.Clone(head.Get(format.SecretKey)); len(f.secret) != ids.SecretBytes {
		return fmt.Errorf("a secret of %d bytes: %w", len(f.secret), storage.ErrDamaged)
	}
	if err := format.CheckNothingLost(tx); err != nil {
		f.Damages.Add("the "+format.KindOf(format.HeadBucket).Name, err)
	}
	f.Age, f.IsAgeKnown, err = age.Restore(f.opts.Clock, head.Get(format.ClockKey))
	return err
}

// Update commits a change without the writer, and without the Work of the tables. Only a Load may call it.
func (f *File) Update(change func(*layered.Tx) error) error {
	return guard.Do(func() error {
		tx, err := layered.Begin(f.db, f.durable.Overlay())
		if err != nil {
			return err
		}
		defer tx.Rollback() // fails after the commit
		if f.db.IsReadOnly() {
			return f.changeInMemory(tx, change)
		}
		if err := f.toFile(tx); err != nil {
			return err
		}
		if err := format.ChangeHead(tx, change); err != nil {
			return err
		}
		if err := f.markRedo(tx); err != nil {
			return err
		}
		defer f.durable.Release()
		return f.durable.Commit(tx)
	})
}
