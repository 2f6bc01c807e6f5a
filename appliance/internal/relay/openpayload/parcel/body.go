package parcel

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	// pieceBytes is the size of the rows of a body. With its key, a piece just fills four pages of a file.
	pieceBytes    = 16300
	piecesPerRead = 3

	// ReadMemory is how many bytes the result of Open needs.
	ReadMemory = piecesPerRead * pieceBytes
)

// Body names the bytes of an envelope in the store.
type Body struct {
	ID     string `json:"id"`
	Size   int64  `json:"size"`
	Source string `json:"source"` // that the bytes count towards
}

func (b Body) pieces() int { return int((b.Size + pieceBytes - 1) / pieceBytes) }

func (b Body) key(piece int) string { return fmt.Sprintf("%s%s/%04x", bodyRows, b.ID, piece) }

func (s *Store) removeBody(tx *table.Tx, b Body) {
	for piece := range b.pieces() {
		tx.Delete(b.key(piece))
	}
	s.charge(tx, b.Source, -b.Size)
}

// Open returns the bytes of a body, exactly as they arrived. Reading fails with storage.ErrGone if the body is removed
// meanwhile, and with storage.ErrDamaged at a piece that is not what was stored.
func (s *Store) Open(ctx context.Context, b Body) io.Reader {
	return &bodyReader{ctx: ctx, table: s.Table, body: b}
}

type bodyReader struct {
	ctx    context.Context
	table  table.Table
	body   Body
	next   int // piece to read from the table
	unread net.Buffers
}

// Read implements io.Reader.
func (r *bodyReader) Read(p []byte) (int, error) {
	if len(r.unread) == 0 {
		if err := r.fill(); err != nil {
			return 0, err
		}
	}
	n, _ := r.unread.Read(p) // io.EOF is only the end of these pieces
	return n, nil
}

func (r *bodyReader) fill() error {
	if r.next == r.body.pieces() {
		return io.EOF
	}
	rows, err := r.table.Range(r.ctx, r.body.key(r.next), r.body.key(r.body.pieces()), piecesPerRead)
	for _, row := range rows {
		if row.Key == r.body.key(r.next) {
			r.unread = append(r.unread, row.Value)
			r.next++
		}
	}
	if err != nil || len(r.unread) > 0 {
		return err
	}
	_, err = r.table.Get(r.ctx, r.body.key(r.next)) // Range does not say whether the piece is damaged
	return cmp.Or(err, storage.ErrGone)
}
