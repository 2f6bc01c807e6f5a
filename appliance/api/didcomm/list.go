package didcomm

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"

	"github.com/holdmail/holdmail/storage"
)

const (
	// listBuffer is the size of the buffer through which a list is written, in bytes.
	listBuffer = 32 << 10
	// listMemory is the memory that a list needs at the same time, in bytes: the buffer,
	// and a part of a message from the store.
	listMemory = 2 * listBuffer
	// receivedFormat is ISO 8601 with milliseconds. In UTC, the zone is "Z".
	receivedFormat = "2006-01-02T15:04:05.000Z07:00"
)

// list writes {"messages":[...]}, one message at a time. It adds the members "more" if p
// requires it, and "challenge" if next returns one. The status is sent when the buffer is
// full for the first time. An error before that gets its own response; after that,
// api.Handle closes the connection.
//
// The member "losses", if not nil, comes first: a client may stop reading a full mailbox.
func (a *API) list(w http.ResponseWriter, losses json.RawMessage, messages iter.Seq2[storage.Message, error], p page, next func() string) error {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	out := a.newBuffer(w)
	defer a.reuse(out)
	prefix, count, more := `{"messages":[`, 0, false
	if losses != nil {
		prefix = `{"losses":` + string(losses) + `,"messages":[`
	}
	for m, err := range messages {
		if err != nil {
			return err
		}
		more = p.limit > 0 && count == p.limit
		if more {
			break
		}
		item := listItem{out: out, prefix: prefix, message: m}
		if _, err := m.Body.WriteTo(&item); err != nil {
			if !item.started && (errors.Is(err, storage.ErrGone) || errors.Is(err, storage.ErrDamaged)) {
				continue // removed after Fetch had started, or no longer readable
			}
			return err
		}
		item.end()
		prefix = ","
		count++
	}
	if count == 0 {
		out.WriteString(prefix)
	}
	out.WriteString("]")
	if p.withMore {
		fmt.Fprintf(out, `,"more":%t`, more)
	}
	if challenge := next(); challenge != "" {
		fmt.Fprintf(out, `,"challenge":"%s"`, challenge)
	}
	out.WriteString("}")
	return out.Flush()
}

// newBuffer returns an empty buffer for w.
func (a *API) newBuffer(w http.ResponseWriter) *bufio.Writer {
	if out, ok := a.buffers.Get().(*bufio.Writer); ok {
		out.Reset(w)
		return out
	}
	return bufio.NewWriterSize(w, listBuffer)
}

// reuse makes a buffer available for the next list.
func (a *API) reuse(out *bufio.Writer) {
	out.Reset(nil)
	a.buffers.Put(out)
}

// listItem writes one message of a list. It waits for the first part of the body before
// it writes anything, so that a message that was removed in the meantime can be left out.
type listItem struct {
	out     *bufio.Writer // keeps the first error and returns it from Flush
	prefix  string
	message storage.Message
	started bool
}

// Write writes the next part of the body.
func (i *listItem) Write(part []byte) (int, error) {
	i.start()
	return len(part), writeEscaped(i.out, part)
}

func (i *listItem) start() {
	if i.started {
		return
	}
	i.started = true
	i.out.WriteString(i.prefix)
	i.out.WriteString(`{"id":"`)
	i.out.WriteString(i.message.ID)
	i.out.WriteString(`","message":"`)
}

func (i *listItem) end() {
	i.start()
	i.out.WriteString(`","received":"`)
	i.out.WriteString(i.message.Received.UTC().Format(receivedFormat))
	i.out.WriteString(`"}`)
}
