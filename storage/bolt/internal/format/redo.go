package format

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/redo"
)

// The redo log is the only value of RedoBucket, so bbolt never moves it. It begins with the second page of that leaf.
// While a file has the log, it has RedoVersion, and its head has a RedoHead.

// redoPadding is the bytes of the value before the log: the rest of a page that has a head, an element and the key.
const redoPadding = pages.Size - 16 - 16 - len("redo")

// RedoHead says which log a file has, and which of its records count.
type RedoHead struct {
	ID     redo.ID
	Bytes  int
	Commit uint64 // the commit that has written this head
}

// Encode encodes the head for DecodeRedoHead.
func (h RedoHead) Encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(h.ID[:], uint32(h.Bytes)), h.Commit)
}

// DecodeRedoHead returns a zero head and false for anything else, such as nil.
func DecodeRedoHead(b []byte) (h RedoHead, ok bool) {
	if len(b) != len(h.ID)+4+8 {
		return h, false
	}
	b = b[copy(h.ID[:], b):]
	h.Bytes, h.Commit = int(min(binary.BigEndian.Uint32(b), redo.Size)), binary.BigEndian.Uint64(b[4:])
	return h, true
}

// HasRedo reports whether a head, which may be missing, belongs to a file with a log.
func HasRedo(head layered.Tree) bool {
	if !head.Exists() {
		return false
	}
	return isRedoVersion(head.Get(SchemaKey)) || head.Get(RedoKey) != nil
}

func isRedoVersion(text []byte) bool {
	version, _ := strconv.Atoi(string(text))
	return version > Version && version <= RedoVersion
}

// RedoOffset returns where the log is in the file. It does not read the page that leads to it.
func RedoOffset(tx *layered.Tx) int64 { return (int64(tx.Bucket(RedoBucket).Root()) + 1) * pages.Size }

// PutRedo gives a file a log with this content. The commit must write a RedoHead, too.
func PutRedo(tx *layered.Tx, content []byte) error {
	b, err := tx.Top().CreateBucket(RedoBucket)
	if err != nil {
		return err
	}
	if err := b.Put(RedoBucket, append(make([]byte, redoPadding, redoPadding+len(content)), content...)); err != nil {
		return err
	}
	return tx.Bucket(HeadBucket).Put(SchemaKey, strconv.AppendInt(nil, RedoVersion, 10))
}

// DeleteRedo undoes PutRedo.
func DeleteRedo(tx *layered.Tx) error {
	head := tx.Bucket(HeadBucket)
	return errors.Join(tx.Top().DeleteBucket(RedoBucket), head.Delete(RedoKey), head.Put(SchemaKey, strconv.AppendInt(nil, Version, 10)))
}

// WithoutRedo changes the values of a head to those of a file without the log. It reports whether they were others.
func WithoutRedo(head map[string][]byte) bool {
	if !isRedoVersion(head[string(SchemaKey)]) {
		return false
	}
	delete(head, string(RedoKey))
	head[string(SchemaKey)] = strconv.AppendInt(nil, Version, 10)
	return true
}

// ErrLostChanges is the damage that LostKey records.
var ErrLostChanges = fmt.Errorf("some of the last changes before a crash are lost, so mail may be missing, or be back: %w", storage.ErrDamaged)

// MarkLoss says in the head that a record of the log is missing, which stays there when the log is gone. The ids of the
// record are never used again. It writes the checksum anew, because the last one may cover values of that record.
func MarkLoss(tx *layered.Tx) error {
	return errors.Join(tx.Bucket(HeadBucket).Put(LostKey, []byte{1}), SumHead(tx), JumpAhead(tx))
}

// CheckNothingLost returns ErrLostChanges if the log of the file has ever lost a record. Only a salvage makes a store
// without that mark, because the totals may be wrong.
func CheckNothingLost(tx *layered.Tx) error {
	if tx.Bucket(HeadBucket).Get(LostKey) != nil {
		return ErrLostChanges
	}
	return nil
}
