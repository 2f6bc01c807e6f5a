package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/pagecache"
)

// putBody writes a large or shared body and its owners into a bucket of its own.
func (l *recordLog) putBody(key []byte, owners []format.Owner, body []byte) error {
	b, err := l.records.CreateBucket(format.BodyKey(key))
	if err != nil {
		return fmt.Errorf("creating the bucket of a body: %w", err)
	}
	n := 0
	for piece := range slices.Chunk(body, format.PieceBytes) {
		if err := b.Put(format.PieceKey(n), piece); err != nil {
			return err
		}
		n++
	}
	if len(owners) == 1 {
		return nil
	}
	all := make([]byte, 0, len(owners)*len(format.Owner{}))
	for _, o := range owners {
		all = append(all, o[:]...)
	}
	return b.Put(format.SharersKey, all)
}

// ownersOf returns all owners that the record had when it was added. Some may have removed
// their copies since.
func (l *recordLog) ownersOf(key []byte, r format.Record) ([]format.Owner, error) {
	if !r.Shared {
		return []format.Owner{r.Owner}, nil
	}
	b := l.records.Bucket(format.BodyKey(key))
	if !b.Exists() {
		return nil, format.ErrNoBody
	}
	var owners []format.Owner
	for o := range slices.Chunk(b.Get(format.SharersKey), len(format.Owner{})) {
		owners = append(owners, format.Owner(o))
	}
	return owners, nil
}

// body returns a copy of a record's body. It returns an error if the body is damaged.
func (l *recordLog) body(key []byte, r format.Record) ([]byte, error) {
	if !r.BodyInBucket {
		return append(make([]byte, 0, len(r.Body)), r.Body...), format.CheckBody(r, r.Body)
	}
	b := l.records.Bucket(format.BodyKey(key))
	if !b.Exists() {
		return nil, format.ErrNoBody
	}
	// Check the last piece before allocating memory for a size that may be damaged.
	size := int(r.Size)
	last := max(size-1, 0) / format.PieceBytes
	if len(b.Get(format.PieceKey(last))) != size-last*format.PieceBytes {
		return nil, fmt.Errorf("a body of %d bytes without its last piece: %w", size, storage.ErrDamaged)
	}
	body := make([]byte, 0, size)
	for n := range last + 1 {
		body = append(body, pagecache.ReadAhead(b.Get(format.PieceKey(n)))...)
	}
	if len(body) != size {
		return nil, fmt.Errorf("a body has %d of %d bytes: %w", len(body), size, storage.ErrDamaged)
	}
	return body, format.CheckBody(r, body)
}

// largeBody reads a message's body piece by piece, each in a transaction of its
// own, so that no transaction is open while the caller's writer is busy.
type largeBody struct {
	store  *Store
	key    []byte
	record format.Record
	id     string // the message's id
}

// WriteTo writes the body to w. It reads the body twice, so that it can return
// storage.ErrDamaged before it has written anything. If the message is removed before the
// last piece was read, it returns storage.ErrGone and may have written a part.
func (b largeBody) WriteTo(w io.Writer) (written int64, err error) {
	buf := b.store.buffers.Get().(*[format.PieceBytes]byte)
	defer b.store.buffers.Put(buf)
	defer func() {
		if errors.Is(err, storage.ErrDamaged) {
			b.store.damaged("message "+b.id, err)
		}
	}()
	check := format.BodyCheck{Record: b.record}
	if err := b.each(buf, check.Add); err != nil {
		return 0, err
	}
	if err := check.Err(); err != nil {
		return 0, err
	}
	err = b.each(buf, func(piece []byte) error {
		n, err := w.Write(piece)
		written += int64(n)
		return err
	})
	return written, err
}

// each calls fn for each piece of the body. The piece is in buf.
func (b largeBody) each(buf *[format.PieceBytes]byte, fn func(piece []byte) error) error {
	for n, read := 0, 0; read < int(b.record.Size); n++ {
		piece, err := b.read(n, buf)
		if err != nil {
			return err
		}
		read += len(piece)
		if err := fn(piece); err != nil {
			return err
		}
	}
	return nil
}

func (b largeBody) read(n int, buf *[format.PieceBytes]byte) (piece []byte, err error) {
	err = b.store.file.View(func(tx *layered.Tx) error {
		log := format.TreeOf(tx, format.LogBucket)
		body := log.Bucket(format.BodyKey(b.key))
		if !body.Exists() && log.Get(b.key) != nil {
			return format.ErrNoBody
		}
		if !body.Exists() {
			return fmt.Errorf("reading a body: %w", storage.ErrGone)
		}
		v := body.Get(format.PieceKey(n))
		if len(v) == 0 {
			return fmt.Errorf("a body without its piece %d: %w", n, storage.ErrDamaged)
		}
		piece = buf[:copy(buf[:], pagecache.ReadAhead(v))]
		return nil
	})
	return piece, err
}

// removeBody frees the pages of a record's body. If a damaged page leads to the pages of other mail, that mail would be
// lost, so removeBody reads the body first, and leaves it in the file unless it is the one that was deposited.
func (l *recordLog) removeBody(key []byte, r format.Record) error {
	if err := l.checkBodyBucket(key, r); err != nil {
		l.store.damaged(fmt.Sprintf("the body of removed record %x, which stays in the file", key), err)
		return nil
	}
	return l.records.DeleteBucket(format.BodyKey(key))
}

// checkBodyBucket returns an error if a body in a bucket of its own is damaged.
func (l *recordLog) checkBodyBucket(key []byte, r format.Record) (err error) {
	defer guard.Recover(&err)
	body := l.records.Bucket(format.BodyKey(key))
	if !body.Exists() {
		return format.ErrNoBody
	}
	check, size := format.BodyCheck{Record: r}, 0
	err = body.ForEach(func(k, v []byte) error {
		if v == nil {
			return format.ErrBody // a bucket, with pages of other mail
		}
		if bytes.Equal(k, format.SharersKey) {
			return nil
		}
		size += len(v)
		return check.Add(pagecache.ReadAhead(v))
	})
	if err == nil && size != int(r.Size) {
		err = format.ErrBody
	}
	return errors.Join(err, check.Err())
}
