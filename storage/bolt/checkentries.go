package bolt

import (
	"bytes"
	"context"
	"errors"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// entriesPerView is how many entries a check reads in one transaction. A value may have 256 KiB.
const entriesPerView = 64

// entries checks and counts the entries of a kind. If a page is damaged, it goes on behind it.
func (c *checker) entries(k kind) error {
	for from := []byte{}; from != nil; {
		if err := c.ctx.Err(); err != nil {
			return context.Cause(c.ctx)
		}
		var next []byte
		err := c.store.view(func(tx *bbolt.Tx) error {
			if t, ok := k.open(tx); ok {
				next = c.someEntries(k, t, from)
			}
			return nil
		})
		if errors.Is(err, errDamaged) {
			c.store.damaged("the "+k.name, err)
		} else if err != nil {
			return err
		}
		from = next
		c.progress(c.read.Bytes)
	}
	return nil
}

// someEntries checks entries from a key on, and returns the key from which to go on, or nil at the end.
func (c *checker) someEntries(k kind, t tree, from []byte) (next []byte) {
	err := guard.Do(func() error {
		cursor := t.Cursor()
		key, value := cursor.Seek(from)
		for n := 0; key != nil && n < entriesPerView; n++ {
			from = key
			c.records[k.tallyName(key)]++
			if err := k.checkEntry(t, key, value); err != nil {
				c.store.damaged(k.entryName(key), err)
			}
			key, value = cursor.Next()
		}
		next = bytes.Clone(key)
		return nil
	})
	if err != nil {
		c.store.damaged(k.entryName(from), err)
		return c.store.keyBehind(t, from)
	}
	return next
}
