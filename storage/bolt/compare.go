package bolt

import (
	"bytes"
	"context"
	"errors"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// Returning is a message that was removed after a backup.
type Returning struct {
	ID       string
	Received time.Time
	Bytes    int64
}

// compare finds out how the present store differs from the backup. A store that cannot be used is no reason to
// refuse a restore, so it counts as unknown.
func (r *Restoration) compare(ctx context.Context, backup *Store) error {
	if r.present == nil {
		return nil
	}
	if err := inspect(ctx, r.path, backup.opts.Log); err != nil {
		r.Unusable = judge(ctx, r.path, boltfile.Store, err)
		return context.Cause(ctx)
	}
	db, err := openReadOnly(r.path)
	if err != nil {
		return err
	}
	defer db.Close()
	return backup.view(func(old *bbolt.Tx) error {
		err := boltfile.View(db, func(now *bbolt.Tx) error { return r.compareMail(backup, old, now) })
		if errors.Is(err, errDamaged) {
			r.Known, r.Returning, r.Newer = false, nil, 0
			r.Unusable = judge(ctx, r.path, boltfile.Store, err)
			return nil
		}
		return err
	})
}

// compareMail sets Known, Returning and Newer, if both are states of the same store.
func (r *Restoration) compareMail(backup *Store, old, now *bbolt.Tx) error {
	if err := checkHead(now); err != nil { // the secret may be damaged
		return err
	}
	if !bytes.Equal(old.Bucket(headBucket).Get(secretKey), now.Bucket(headBucket).Get(secretKey)) {
		return nil // the backup is of another store
	}
	r.Known = true
	mail, present := treeOf(old, mailIndexBucket), treeOf(now, mailIndexBucket)
	log := backup.mailLog(old, backup.age.Age())
	err := mail.ForEach(func(k, _ []byte) error {
		if _, ok := mailLayout.totalsOwner(k); ok || present.Get(k) != nil {
			return nil
		}
		o, key := owner(k), k[len(owner{}):]
		record, _, err := log.record(key)
		if err == nil && !log.expired(key, record) {
			r.Returning = append(r.Returning, Returning{
				ID:       backup.names.ID(o, sequenceOf(key)),
				Received: time.UnixMilli(record.received),
				Bytes:    int64(record.size),
			})
		}
		return err
	})
	if err != nil {
		return err
	}
	return present.ForEach(func(k, _ []byte) error {
		if _, ok := mailLayout.totalsOwner(k); !ok && mail.Get(k) == nil {
			r.Newer++
		}
		return nil
	})
}
