package didcomm

import (
	"io"
	"iter"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox/parts"
	"github.com/holdmail/holdmail/storage"
)

const (
	// nextPartWait is how long a list waits for the next part of a file.
	nextPartWait = time.Second
	// minFlowingPart is the size in bytes from which a part keeps a list open. Smaller ones would make its response too slow.
	minFlowingPart = 64 << 10
)

// withLaterParts yields the messages that list returns for the page. While all are large parts, it goes on with those that
// arrive, for as long again as the fetch may wait. A new fetch for each few parts would leave the reader's line idle.
func (a *API) withLaterParts(r *http.Request, q query, list func(after string) iter.Seq2[storage.Message, error]) iter.Seq2[storage.Message, error] {
	return func(yield func(storage.Message, error) bool) {
		end := time.Now().Add(q.page.wait)
		for after := q.page.after; ; {
			before, areParts := after, true
			for m, err := range list(after) {
				body := &sniffedBody{WriterTo: m.Body}
				m.Body = body
				if !yield(m, err) || err != nil {
					return
				}
				after, areParts = m.ID, areParts && body.isPart && m.Size >= minFlowingPart
			}
			if after == before || !areParts || time.Now().After(end) {
				return
			}
			if a.Mailbox.Await(r.Context(), q.owner, after, nextPartWait, limits(a.WaitLimits, r)...) != nil {
				return // the next fetch reports the error
			}
		}
	}
}

// sniffedBody notes, while it is written, whether its beginning has the header of a part.
type sniffedBody struct {
	io.WriterTo
	out    io.Writer
	begun  bool
	isPart bool
}

func (b *sniffedBody) WriteTo(w io.Writer) (int64, error) {
	b.out = w
	return b.WriterTo.WriteTo(b)
}

func (b *sniffedBody) Write(piece []byte) (int, error) {
	if !b.begun {
		b.begun, b.isPart = true, parts.Is(piece)
	}
	return b.out.Write(piece)
}
