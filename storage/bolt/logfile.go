package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
	"github.com/holdmail/holdmail/storage/bolt/internal/redo"
)

// The redo log is the only value of redoBucket, so bbolt never moves it. It begins with the second page of that leaf.
// While a file has the log, it has redoVersion, and its head has a redoHead.

// redoPadding is the bytes of the value before the log: the rest of a page that has a head, an element and the key.
const redoPadding = pageBytes - 16 - 16 - len("redo")

// redoHead says which log a file has, and which of its records count.
type redoHead struct {
	id     redo.ID
	bytes  int
	commit uint64 // the commit that has written this head
}

func (h redoHead) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(h.id[:], uint32(h.bytes)), h.commit)
}

// decodeRedoHead returns a zero head and false for anything else, such as nil.
func decodeRedoHead(b []byte) (h redoHead, ok bool) {
	if len(b) != len(h.id)+4+8 {
		return h, false
	}
	b = b[copy(h.id[:], b):]
	h.bytes, h.commit = int(min(binary.BigEndian.Uint32(b), redo.Size)), binary.BigEndian.Uint64(b[4:])
	return h, true
}

// redoOffset returns where the log is in the file. It does not read the page that leads to it.
func redoOffset(tx *layered.Tx) int64 { return (int64(tx.Bucket(redoBucket).Root()) + 1) * pageBytes }

// putRedo gives a file a log with this content. The commit must write a redoHead, too.
func putRedo(tx *layered.Tx, content []byte) error {
	b, err := tx.Top().CreateBucket(redoBucket)
	if err != nil {
		return err
	}
	if err := b.Put(redoBucket, append(make([]byte, redoPadding, redoPadding+len(content)), content...)); err != nil {
		return err
	}
	return tx.Bucket(headBucket).Put(schemaKey, strconv.AppendInt(nil, redoVersion, 10))
}

// deleteRedo undoes putRedo.
func deleteRedo(tx *layered.Tx) error {
	head := tx.Bucket(headBucket)
	return errors.Join(tx.Top().DeleteBucket(redoBucket), head.Delete(redoKey), head.Put(schemaKey, strconv.AppendInt(nil, schemaVersion, 10)))
}

// readRedo returns the changes in the log of a file that was not closed in order, or nil if it has no log. f reads the
// file of db. It writes nothing.
func readRedo(db *bbolt.DB, f io.ReaderAt) (o *layered.Overlay, err error) {
	var lost bool
	err = layered.View(db, nil, func(tx *layered.Tx) error {
		head := tx.Bucket(headBucket)
		if !head.Exists() {
			return nil
		}
		hasLog := string(head.Get(schemaKey)) == strconv.Itoa(redoVersion) || head.Get(redoKey) != nil
		if !hasLog {
			return nil
		}
		if err := checkHead(tx); err != nil { // it has the secret, and names the log
			return err
		}
		named, ok := decodeRedoHead(head.Get(redoKey))
		if !ok {
			return fmt.Errorf("the head does not name its redo log: %w", errDamaged)
		}
		found := redo.Read(f, redo.Place{ID: named.id, Offset: redoOffset(tx), Bytes: named.bytes}, head.Get(secretKey), named.commit)
		if found.Commit != named.commit {
			return fmt.Errorf("its last commit is %d, but its redo log follows commit %d: %w", named.commit, found.Commit, errDamaged)
		}
		changes, errReplay := overlay.Replay(found.Records)
		o, lost = layered.NewOverlay(tx.ID(), changes), found.Lost || errReplay != nil
		return nil
	})
	if err != nil || !lost {
		return o, err
	}
	return withLoss(db, o)
}

// errLostChanges is the damage that lostKey records.
var errLostChanges = fmt.Errorf("some of the last changes before a crash are lost, so mail may be missing, or be back: %w", errDamaged)

// withLoss returns an overlay that also says that a record is missing from o. That stays in the head when the log is
// gone. The ids of the record are never used again.
func withLoss(db *bbolt.DB, o *layered.Overlay) (marked *layered.Overlay, err error) {
	err = guard.Do(func() error {
		tx, err := layered.Begin(db, o)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		// The checksum is written anew, because the last one may cover values of the missing record.
		if err := errors.Join(tx.Bucket(headBucket).Put(lostKey, []byte{1}), sumHead(tx), jumpAhead(treeOf(tx, logBucket))); err != nil {
			return err
		}
		tx.Logged(func(o *layered.Overlay) { marked = o })
		return nil
	})
	return marked, err
}

// checkNothingLost returns errLostChanges if the log of the file has ever lost a record. Only Salvage makes a store
// without that mark, because the totals may be wrong.
func checkNothingLost(tx *layered.Tx) error {
	if tx.Bucket(headBucket).Get(lostKey) != nil {
		return errLostChanges
	}
	return nil
}

// withoutRedo changes the values of a head to those of a file without the log. It reports whether they were others.
func withoutRedo(head map[string][]byte) bool {
	if !bytes.Equal(head[string(schemaKey)], strconv.AppendInt(nil, redoVersion, 10)) {
		return false
	}
	delete(head, string(redoKey))
	head[string(schemaKey)] = strconv.AppendInt(nil, schemaVersion, 10)
	return true
}
