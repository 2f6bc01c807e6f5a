package bolt

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/salvage"
)

// Salvaged is what Salvage has copied.
type Salvaged struct {
	Held       storage.Totals
	Deliveries storage.HookTotals
	Checked    *Checked // the new store, with the counts of all kinds of record
}

// Salvage copies what can be read of the store at from into a new store at to, which must not exist. The old file
// stays as it is. Messages keep their ids. Salvage calls lost with a line for each record, and for each part of
// the file, that it cannot copy. It needs memory for one message of the largest size.
//
// If a page is damaged, or the file was copied while it was in use, messages and deliveries that were removed shortly
// before may come back.
func Salvage(ctx context.Context, from, to string, o Options, lost func(string)) (Salvaged, error) {
	done, err := salvagePath(ctx, from, to, o, lost)
	if err != nil {
		return done, fmt.Errorf("salvaging %s: %w", from, err)
	}
	return done, nil
}

func salvagePath(ctx context.Context, from, to string, o Options, lost func(string)) (done Salvaged, err error) {
	if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
		return done, errors.Join(err, fmt.Errorf("%s exists already: name a new file", to))
	}
	if _, err := file.Size(from); err != nil {
		return done, file.Judge(ctx, from, boltfile.Store, err)
	}
	old, err := file.OpenToCopy(from)
	if err != nil {
		return done, file.Judge(ctx, from, boltfile.Copy, err)
	}
	defer old.Close()
	st, err := old.Stat() // under the lock
	if err != nil {
		return done, file.Judge(ctx, from, boltfile.Copy, err)
	}
	found, err := salvage.New(ctx, old, st.Size(), o.ofSalvage(lost))
	if errors.Is(err, format.ErrNoHead) {
		return done, nothingToSalvage(ctx, from)
	}
	if err != nil {
		return done, err
	}
	done, err = rebuild(ctx, found, to, o)
	if errors.Is(err, storage.ErrDamaged) { // the damage is in the new file, which is gone
		return done, err
	}
	return done, file.Judge(ctx, to, boltfile.Copy, err)
}

func (o Options) ofSalvage(lost func(string)) salvage.Options {
	return salvage.Options{Clock: o.Clock, MessageTTL: o.MessageTTL, HookTTL: o.HookTTL, CheckPolicy: o.CheckPolicy, Lost: lost}
}

// nothingToSalvage returns the verdict on a file in which neither a head nor a record was found.
func nothingToSalvage(ctx context.Context, path string) error {
	err := file.Judge(ctx, path, boltfile.Copy, format.ErrNoHead)
	if v, ok := errors.AsType[*boltfile.Verdict](err); ok && v.Fault == boltfile.Damaged {
		v.Remedy = "nothing in this file looks like a holdmail store, so restore a backup, or move the file away to start a new store"
	} else if ok && v.Fault == boltfile.BadDisk {
		v.Remedy = "nothing of the store can be read; check the disk's cable and power and try again, or restore a backup on another disk"
	}
	return err
}
