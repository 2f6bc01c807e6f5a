package hooks

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/conch"
	"github.com/holdmail/holdmail/appliance/webhook/queue"
)

// maxConchWait is how long the poll of a Conch gateway waits at most.
const maxConchWait = 25 * time.Second

// conchNext is next for a Conch gateway.
func (c *computer) conchNext(w http.ResponseWriter, r *http.Request) error {
	batch, err := c.Queue.Next(r.Context(), queue.Poll{Max: queue.MaxBatch, Wait: conchWait(r.URL.Query().Get("wait"))})
	if err != nil {
		return err
	}
	if err := c.writeItems(r.Context(), w, batch); err != nil {
		c.Queue.Release(batch)
		return err
	}
	return nil
}

// conchWait reads a number of seconds. Like Conch's relay it refuses none, and takes the nearest that is allowed.
func conchWait(text string) time.Duration {
	seconds, _ := strconv.ParseFloat(text, 64) // 0 if it is malformed, and infinite if it is too large
	if math.IsNaN(seconds) {
		return 0
	}
	return time.Duration(min(max(seconds, 0), maxConchWait.Seconds()) * float64(time.Second))
}

// writeItems writes {"items":[...],"depth":1}.
func (c *computer) writeItems(ctx context.Context, w http.ResponseWriter, batch []queue.Leased) error {
	queued, err := c.Queue.Status(ctx)
	if err != nil {
		return err
	}
	return c.writeBatch(ctx, w, batch, batchForm{`{"items":[`, writeItem, fmt.Sprintf(`],"depth":%d}`, queued.Deliveries)})
}

// writeItem writes one delivery. out keeps the first error until Flush.
func writeItem(out *bufio.Writer, l queue.Leased, sealed []byte) {
	split := min(conch.EncapsulatedBytes, len(sealed))
	fmt.Fprintf(out, `{"id":"%s","receivedAt":%d,"enc":"`, l.ID, l.Received.UnixMilli())
	writeBase64(out, base64.RawURLEncoding, sealed[:split])
	out.WriteString(`","ct":"`)
	writeBase64(out, base64.RawURLEncoding, sealed[split:])
	out.WriteString(`"}`)
}
