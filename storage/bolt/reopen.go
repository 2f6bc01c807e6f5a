package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/pagecache"
	"github.com/holdmail/holdmail/storage/ids"
)

// reopen opens the store's file again after a failed write, and checks it. It must be called between two
// commits. If the file can only be read, reopen returns an error, and reading goes on. After any other
// error reading is impossible, too.
//
// A failed sync marks the pages that it could not write as written, and readers see them although the
// disk does not have them. Therefore reopen drops the file's cached pages, and reads the disk.
//
// What is in memory stays valid: live challenges, the age of the store, and reserved delivery ids.
func (s *Store) reopen() error {
	before, err := s.writer.space.File().Stat()
	if err != nil {
		return err
	}
	if err := s.closeFile(); err != nil {
		return err
	}
	if err := pagecache.Drop(s.path); err != nil {
		return err
	}
	if err := inspect(s.writer.running, s.path, s.opts.Log); err != nil {
		return err
	}
	if err := s.openAgain(before); err != nil {
		return errors.Join(err, s.openForReading())
	}
	return nil
}

func (s *Store) openAgain(before os.FileInfo) error {
	db, err := openCurrent(s.path, s.opts.openFile)
	if err != nil {
		return err
	}
	if err := s.resume(db, before); err != nil {
		return errors.Join(err, db.Close())
	}
	return nil
}

// openForReading makes it possible to fetch mail from a disk that accepts no writes.
func (s *Store) openForReading() error {
	db, err := openReadOnly(s.path)
	if err != nil {
		return err
	}
	if err := boltfile.View(db, s.checkUnchanged); err != nil {
		return errors.Join(err, db.Close())
	}
	s.replacing.Lock()
	defer s.replacing.Unlock()
	s.db = db
	return nil
}

// closeFile closes the file after the last reader. Later readers get an error.
func (s *Store) closeFile() error {
	s.replacing.Lock()
	defer s.replacing.Unlock()
	return s.closeLocked()
}

func (s *Store) closeLocked() error {
	err := s.first.Unmap()
	s.first = nil
	return errors.Join(err, s.db.Close())
}

// resume continues with db, which must be the file that the store had before.
func (s *Store) resume(db *bbolt.DB, before os.FileInfo) error {
	now, err := os.Stat(s.path)
	if err != nil {
		return err
	}
	if !os.SameFile(before, now) && s.writer.committed != 0 {
		return errReplaced
	}
	if err := boltfile.View(db, s.checkUnchanged); err != nil {
		return err
	}
	if err := s.useFile(db); err != nil {
		return err
	}
	return s.skipUsedIDs()
}

// checkUnchanged returns an error unless tx is the last acknowledged commit, or the one after it, whose
// outcome was unknown.
func (s *Store) checkUnchanged(tx *bbolt.Tx) error {
	if !bytes.Equal(tx.Bucket(headBucket).Get(secretKey), s.names.Secret[:ids.SecretBytes]) {
		return errReplaced
	}
	switch last, found := s.writer.committed, tx.ID(); {
	case last == 0: // replaceFile has put another file in its place
	case found < last:
		return fmt.Errorf("the disk has lost commits that it had confirmed: the last is %d, and it should be %d: %w", found, last, errDamaged)
	case found > last+1:
		return errors.New("another process has changed the file: restart the relay")
	}
	shares, err := loadShares(tx)
	if err != nil { // the rest of the mail is worth more than exact shares
		s.opts.Log.Error("some of the mail is damaged", "cause", err)
	}
	s.shares.Store(shares)
	s.counted = nil
	return nil
}

// skippedIDs is more than one commit can use.
const skippedIDs = 1 << 20

// skipUsedIDs commits for the first time after a failure, which shows that the disk accepts writes.
// Readers may have seen mail of the failed commit that is not on the disk. Its ids are never used
// again, because wallets ignore a message whose id they know.
func (s *Store) skipUsedIDs() error {
	results := make([]error, 1)
	_, err := s.writer.try([]*task{{work: func(t *txn) error {
		return t.mail.records.SetSequence(t.mail.records.Sequence() + skippedIDs)
	}}}, results)
	return errors.Join(err, results[0])
}
