package parcel

import (
	"cmp"
	"context"
	"crypto/sha256"
	"hash"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	// piecesPerCommit is how many pieces of an upload are in memory at most: half a megabyte.
	piecesPerCommit = 32
	// uploadTimeout is how long after its last commit an upload counts as a leftover. The slowest client that keeps its
	// connection needs nine minutes from one commit to the next.
	uploadTimeout = 15 * time.Minute
)

// unfinished is a body that belongs to no parcel yet.
type unfinished struct {
	Body        Body          `json:"body"`
	Until       time.Duration `json:"until"`
	Unaddressed int64         `json:"unaddressed"` // bytes that count towards Caps.Unaddressed
}

// Upload stores a body while it arrives. The last pieces are committed by Add, so a small body takes one commit.
//
// If the body cannot be stored, the upload only computes its digest from then on. Add returns the reason, unless the
// envelope is a repeat: that needs no space.
type Upload struct {
	store     *Store
	ctx       context.Context
	reserve   func(bytes int64) error
	digest    hash.Hash
	size      int64
	stored    Body     // what is committed
	pending   [][]byte // pieces that are not
	spare     [][]byte
	flushed   bool // the table may have pieces that belong to no parcel
	addressed bool
	refusal   error
}

// NewUpload begins an upload, which calls reserve before it allocates memory. The caller must call Close.
func (s *Store) NewUpload(ctx context.Context, from storage.Source, reserve func(bytes int64) error) (*Upload, error) {
	source, err := s.Table.SourceName(ctx, from)
	if err != nil {
		return nil, err
	}
	id := uuid.NewV7() // new bodies are next to each other
	return &Upload{store: s, ctx: ctx, reserve: reserve, digest: sha256.New(), stored: Body{ID: id.String(), Source: source}}, nil
}

// Size returns how many bytes were written.
func (u *Upload) Size() int64 { return u.size }

// Digest returns the SHA-256 of what was written.
func (u *Upload) Digest() []byte { return u.digest.Sum(nil) }

// Addressed records that the envelope has named its recipient. A refusal that is not nil stops the storing.
func (u *Upload) Addressed(refusal error) {
	u.addressed = true
	u.refusal = cmp.Or(u.refusal, refusal)
}

// Write implements io.Writer. It never fails.
func (u *Upload) Write(p []byte) (int, error) {
	u.digest.Write(p)
	u.size += int64(len(p))
	for rest := p; len(rest) > 0 && u.refusal == nil; {
		last := len(u.pending) - 1
		if last < 0 || len(u.pending[last]) == pieceBytes {
			u.refusal = u.beginPiece()
			continue
		}
		n := min(len(rest), pieceBytes-len(u.pending[last]))
		u.pending[last] = append(u.pending[last], rest[:n]...)
		rest = rest[n:]
	}
	return len(p), nil
}

// beginPiece adds an empty piece. If memory is short, it commits earlier than usual.
func (u *Upload) beginPiece() error {
	if len(u.spare) == 0 && len(u.pending) < piecesPerCommit {
		if err := u.reserve(pieceBytes); err == nil {
			u.spare = append(u.spare, make([]byte, 0, pieceBytes))
		} else if len(u.pending) == 0 {
			return err
		}
	}
	if len(u.spare) == 0 {
		if _, err := u.Flush(); err != nil {
			return err
		}
	}
	u.pending = append(u.pending, u.spare[0][:0])
	u.spare = u.spare[1:]
	return nil
}

// Flush commits what was written, so that it can be read. Other packages may call it only after the last Write.
func (u *Upload) Flush() (b Body, err error) {
	now, err := u.store.Table.Now(u.ctx)
	if err != nil {
		return b, err
	}
	u.flushed = true
	err = u.store.Table.Update(u.ctx, func(tx *table.Tx) (err error) {
		b, err = u.put(tx)
		state := unfinished{Body: b, Until: now + uploadTimeout}
		if !u.addressed {
			state.Unaddressed = b.Size
			tx.Count(unaddressedBytes, b.Size, u.store.Caps.Unaddressed)
		}
		tx.Put(uploadRows+b.ID, state)
		return err
	})
	if err == nil {
		u.stored = b
		u.spare = u.pending // the buffers that were written are reused for the next pieces
		u.pending = nil
	}
	return b, explain(err)
}

// put writes the pending pieces, and returns the whole body. It no longer counts as unfinished.
func (u *Upload) put(tx *table.Tx) (Body, error) {
	b := u.stored
	if u.refusal != nil {
		return b, u.refusal
	}
	if b.Size > 0 {
		if _, ok := u.store.takeUnfinished(tx, b.ID); !ok {
			return b, openpayload.Unavailable.Errorf("the body took too long to arrive")
		}
	}
	for _, piece := range u.pending {
		tx.PutBytes(b.key(b.pieces()), piece)
		b.Size += int64(len(piece))
	}
	u.store.charge(tx, b.Source, b.Size-u.stored.Size)
	return b, nil
}

// Close removes the body, unless Add has kept it.
func (u *Upload) Close() {
	if u.flushed {
		_ = u.store.removeUpload(context.WithoutCancel(u.ctx), u.stored.ID) // Run tries again
	}
}

func (s *Store) removeUpload(ctx context.Context, id string) error {
	return s.Table.Free(ctx, func(tx *table.Tx) error {
		if b, ok := s.takeUnfinished(tx, id); ok {
			s.removeBody(tx, b)
		}
		return nil
	})
}

// takeUnfinished removes the record of an unfinished body, and reports whether there was one. The pieces stay.
func (s *Store) takeUnfinished(tx *table.Tx, id string) (Body, bool) {
	var u unfinished
	if !tx.Get(uploadRows+id, &u) {
		return Body{}, false
	}
	tx.Delete(uploadRows + id)
	tx.Count(unaddressedBytes, -u.Unaddressed, s.Caps.Unaddressed)
	return u.Body, true
}
