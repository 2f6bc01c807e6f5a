package bolt

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/changes"
)

// finish copies the last changes and replaces the file. It runs between two commits. If there are more than limit
// keys to copy, it returns errBusy at once.
func (c *compaction) finish(changed *changes.Set, limit int) error {
	start := time.Now()
	if changed.Lost() || changed.Len() > limit {
		return errBusy
	}
	if err := c.copyLast(changed.Sorted()); err != nil {
		return err
	}
	err := c.replace()
	c.paused = time.Since(start)
	return err
}

// copyLast copies keys, and the small buckets that are not recorded, in one commit.
func (c *compaction) copyLast(keys []changes.Key) error {
	to, err := c.to.Begin(true)
	if err != nil {
		return err
	}
	defer to.Rollback() // fails after the commit
	c.left = lastBytes
	err = boltfile.View(c.store.db, func(from *bbolt.Tx) error {
		if isCopying(from) {
			return errCopying
		}
		if keys, err = c.copyKeys(to, from, keys); len(keys) > 0 && err == nil {
			return errBusy
		}
		return errors.Join(err, c.copySmall(to, from))
	})
	if err != nil {
		return err
	}
	return c.commit(to)
}

// copySmall copies the buckets whose changes are not recorded, and how far each sequence is.
func (c *compaction) copySmall(to, from *bbolt.Tx) error {
	for _, p := range c.trees {
		if err := p.find(to).SetSequence(p.find(from).Sequence()); err != nil {
			return err
		}
	}
	for _, k := range kinds() {
		if !k.unrecorded {
			continue
		}
		more, err := c.copyTree(k.path.find(to), k.path.find(from))
		if err != nil {
			return err
		}
		if more != nil {
			return errBusy
		}
	}
	return to.Bucket(headBucket).Delete(closedKey) // it is about the other file
}

// replace puts the new file in the place of the old one, on the disk and then in the store.
func (c *compaction) replace() error {
	if err := isFileAt(c.old, c.path); err != nil {
		return err
	}
	if compacted := c.store.opts.compacted; compacted != nil {
		compacted(c.store.db, c.to)
	}
	if err := os.Rename(c.name, c.path); err != nil {
		return err
	}
	c.replaced = true
	c.errors.Enable()
	errSync := durable.SyncNames(filepath.Dir(c.path))
	err := c.store.replaceFile(func() (*bbolt.DB, error) { return c.to, nil })
	if err != nil {
		err = errors.Join(err, c.to.Close())
	}
	if err = errors.Join(errSync, err); err != nil { // after a power cut, either file may be at the path
		return c.store.writer.setBroken(err)
	}
	return nil
}
