package hooks

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/segmentio/asm/base64"

	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/storage"
)

const (
	maxWait    = time.Minute // a call of next waits at most this long
	usualBatch = 16          // deliveries for a call that does not say how many it wants
	maxHolding = 256         // ids in one call
	maxID      = 64          // bytes of a delivery's id; the stores use shorter ids
)

// next leases deliveries to the home computer, oldest first. If it cannot write them all, it ends
// the leases at once, so that the next call gets the deliveries.
func (c *computer) next(w http.ResponseWriter, r *http.Request) error {
	poll, err := parsePoll(r.URL.RawQuery)
	if err != nil {
		return err
	}
	running := time.Since(c.started)
	batch, err := c.Queue.Next(r.Context(), poll)
	register := errors.Is(err, hookqueue.ErrOtherHooks)
	if err != nil && !register {
		return err
	}
	write := func(out *bufio.Writer, l hookqueue.Leased, sealed []byte) { c.writeLeased(out, l, sealed, running) }
	form := batchForm{`{"deliveries":[`, write, `]}`}
	if register {
		form.after = `],"register":true}`
	}
	if err := c.writeBatch(r.Context(), w, batch, form); err != nil {
		c.Queue.Release(batch)
		return err
	}
	return nil
}

func parsePoll(query string) (poll hookqueue.Poll, err error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return hookqueue.Poll{}, badRequest("the query is malformed")
	}
	wait, ok := number(values, "wait", 0, int(maxWait.Seconds()))
	if !ok {
		return hookqueue.Poll{}, badRequest(fmt.Sprintf("wait must be a whole number of seconds from 0 to %d", int(maxWait.Seconds())))
	}
	if poll.Max, ok = number(values, "max", usualBatch, hookqueue.MaxBatch); !ok {
		return hookqueue.Poll{}, badRequest(fmt.Sprintf("max must be a whole number from 0 to %d", hookqueue.MaxBatch))
	}
	poll.Wait = time.Duration(wait) * time.Second
	if poll.Renew, ok = parseIDList(values.Get("holding")); !ok {
		return hookqueue.Poll{}, badRequest(fmt.Sprintf("holding must be up to %d ids of deliveries, separated by commas", maxHolding))
	}
	if values.Has("registered") {
		digest, ok := parseHook(values.Get("registered")) // it has the same form
		if !ok {
			return hookqueue.Poll{}, badRequest("registered must be a SHA-256 in hex")
		}
		poll.Hooks = new(hookqueue.Digest(digest))
	}
	if values.Has("now") {
		millis, err := strconv.ParseInt(values.Get("now"), 10, 48)
		if err != nil {
			return hookqueue.Poll{}, badRequest("now must be a time in Unix milliseconds")
		}
		poll.Time = time.UnixMilli(millis)
	}
	return poll, nil
}

// number returns the number from 0 to max that a query has for name, or byDefault.
func number(values url.Values, name string, byDefault, max int) (n int, ok bool) {
	text := values.Get(name)
	if text == "" {
		return byDefault, true
	}
	n, err := strconv.Atoi(text)
	return n, err == nil && 0 <= n && n <= max
}

func parseIDList(list string) (ids []string, ok bool) {
	if list == "" {
		return nil, true
	}
	ids = strings.SplitN(list, ",", maxHolding+1)
	for _, id := range ids {
		if id == "" || len(id) > maxID {
			return nil, false
		}
	}
	return ids, len(ids) <= maxHolding
}

// writeLeased writes one delivery, of a relay that had been running for a time before the lease. out keeps the first error until Flush.
func (c *computer) writeLeased(out *bufio.Writer, l hookqueue.Leased, sealed []byte, running time.Duration) {
	waited := max(c.TTL-l.Left, 0)
	fmt.Fprintf(out, `{"id":"%s","hook":"%x","receivedAt":%d,"waitedMs":%d,"restarted":%t,"live":%t,"attempt":%d,"sealed":"`,
		l.ID, l.Hook, l.Received.UnixMilli(), waited.Milliseconds(), waited >= running, l.Live, l.Attempt)
	writeBase64(out, base64.StdEncoding, sealed)
	out.WriteString(`"}`)
}

// batchForm is the JSON of an answer with a list of deliveries.
type batchForm struct {
	before string
	each   func(out *bufio.Writer, l hookqueue.Leased, sealed []byte)
	after  string
}

// writeBatch writes the answer to a poll with one delivery in memory at a time. It returns nil
// only if everything was sent and the client is still connected.
func (c *computer) writeBatch(ctx context.Context, w http.ResponseWriter, batch []hookqueue.Leased, form batchForm) error {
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
	const pieceBytes = 3 << 10 // a multiple of three needs no padding
	for piece := range slices.Chunk(b, pieceBytes) {
		n := encoding.EncodedLen(len(piece))
		text := slices.Grow(out.AvailableBuffer(), n)[:n]
		encoding.Encode(text, piece)
		_, _ = out.Write(text)
	}
}
