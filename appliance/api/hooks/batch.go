package hooks

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"net/http"

	"github.com/holdmail/holdmail/appliance/webhook/queue"
	"github.com/holdmail/holdmail/storage"
)

// batchForm is the JSON of an answer with a list of deliveries.
type batchForm struct {
	before string
	each   func(out *bufio.Writer, l queue.Leased, sealed []byte)
	after  string
}

// writeBatch writes the answer to a poll with one delivery in memory at a time. It returns nil
// only if everything was sent and the client is still connected.
func (c *computer) writeBatch(ctx context.Context, w http.ResponseWriter, batch []queue.Leased, form batchForm) error {
	w.Header().Set("Content-Type", "application/json")
	out := bufio.NewWriterSize(w, 32<<10)
	out.WriteString(form.before)
	separator := ""
	for _, leased := range batch {
		switch sealed, err := c.Queue.Sealed(ctx, leased.ID); {
		case errors.Is(err, storage.ErrGone): // it was acknowledged or expired a moment ago
		case errors.Is(err, storage.ErrDamaged): // the others must not wait behind it
		case err != nil:
			return err
		default:
			out.WriteString(separator)
			form.each(out, leased, sealed)
			separator = ","
		}
	}
	out.WriteString(form.after)
	if err := out.Flush(); err != nil {
		return err
	}
	if err := http.NewResponseController(w).Flush(); err != nil {
		return err
	}
	return ctx.Err()
}

// writeBase64 encodes b without a copy of all of it. out keeps the first error until Flush.
func writeBase64(out *bufio.Writer, encoding *base64.Encoding, b []byte) {
	encoder := base64.NewEncoder(encoding, out)
	_, _ = encoder.Write(b)
	_ = encoder.Close()
}
