package didcomm

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"iter"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/jsonstring"
	"github.com/holdmail/holdmail/appliance/internal/base/ownstack"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// fetch lists the messages of the client, oldest first. If the mailbox is empty and the
// client requests it, fetch waits for the next message.
func (a *API) fetch(w http.ResponseWriter, r *http.Request) error {
	var q query
	// Verifying a signature needs a large stack. On the request's own goroutine, that
	// memory would stay in use during the wait.
	err := ownstack.Run(func() (err error) {
		q, err = a.readQuery(r)
		return err
	})
	if err != nil {
		return err
	}
	memory := request.Of(r).Memory
	memory.FreeAll() // q does not refer to the request body
	if a.NoteReader != nil && !q.archive && !q.idsOnly && !q.bystander {
		a.NoteReader(r.Context(), q.owner, q.rawParts)
	}
	if q.page.wait > 0 {
		if err := a.Mailbox.Await(r.Context(), q.owner, q.page.after, q.page.wait, limits(a.WaitLimits, r)...); err != nil {
			return err
		}
	}
	if err := memory.Reserve(listMemory + savedMemory*int64(len(q.saved))); err != nil {
		return err
	}
	losses := a.lossesOf(r.Context(), q.losses, q.owner)
	a.tellRoom(w, q)
	return a.list(codedIfAsked(w, r), losses, a.messages(r, q), q.page, a.nextChallenge(r, q.next, q.proof, q.owner))
}

// messages returns the messages for q. If q has waited, its proof is verified again before the
// first message: the owner may have replaced a stolen key in the meantime.
func (a *API) messages(r *http.Request, q query) iter.Seq2[storage.Message, error] {
	fetch := a.Mailbox.Fetch
	if q.archive {
		fetch = a.Mailbox.FetchArchive
	}
	ctx := r.Context()
	if q.peek || q.idsOnly {
		ctx = mailbox.AsPeek(ctx)
	}
	list := func(after string) iter.Seq2[storage.Message, error] { return fetch(ctx, q.owner, after) }
	var messages iter.Seq2[storage.Message, error]
	if q.rawParts && q.page.wait > 0 {
		messages = a.withLaterParts(r, q, list)
	} else {
		messages = list(q.page.after)
	}
	if q.idsOnly || len(q.saved) > 0 {
		messages = q.withoutBodies(messages)
	}
	if q.page.wait == 0 {
		return messages
	}
	return checkedFirst(messages, func() error {
		return ownstack.Run(func() error {
			_, err := a.Verifier.Verify(r.Context(), q.proof)
			return err
		})
	})
}

// withoutBodies yields messages, and empties the bodies that the client does not need.
func (q query) withoutBodies(messages iter.Seq2[storage.Message, error]) iter.Seq2[storage.Message, error] {
	return func(yield func(storage.Message, error) bool) {
		for m, err := range messages {
			if q.idsOnly || q.saved[m.ID] {
				m.Body, m.Size = strings.NewReader(""), 0
			}
			if !yield(m, err) {
				return
			}
		}
	}
}

// checkedFirst yields messages if check returns nil, and otherwise its error. It calls
// check only if there is a message.
func checkedFirst(messages iter.Seq2[storage.Message, error], check func() error) iter.Seq2[storage.Message, error] {
	return func(yield func(storage.Message, error) bool) {
		checked := false
		for m, err := range messages {
			if err == nil && !checked {
				err, checked = check(), true
			}
			if !yield(m, err) || err != nil {
				return
			}
		}
	}
}

// query is a fetch request after its proof was verified.
type query struct {
	owner   did.ID
	proof   auth.Redeemed
	page    page
	next    bool // the client requests a challenge for its next call
	archive bool // the client requests its archive, which it cannot wait for
	peek    bool // the mail stays unread
	idsOnly bool // the client needs no envelopes
	losses  bool // the client requests the counts of its losses

	rawParts  bool // the client's reader takes raw parts
	bystander bool // another reader may take the mail

	saved map[string]bool // the ids of the messages that need no envelope
}

// readQuery reads a fetch request and verifies its proof.
func (a *API) readQuery(r *http.Request) (q query, err error) {
	s, redeemed, err := a.readSigned(r, signedRequestLimit)
	if err != nil {
		return query{}, err
	}
	q.proof = redeemed
	if q.next, err = s.wantsNext(); err != nil {
		return query{}, err
	}
	if q.page, err = s.page(); err != nil {
		return query{}, err
	}
	if q.archive, err = s.wantsArchive(); err != nil {
		return query{}, err
	}
	if q.losses, err = s.wantsLosses(); err != nil {
		return query{}, err
	}
	if q.peek, err = parseBool(s.peek, "peek"); err != nil {
		return query{}, err
	}
	if q.idsOnly, err = parseBool(s.idsOnly, "idsOnly"); err != nil {
		return query{}, err
	}
	if q.rawParts, err = parseBool(s.rawParts, "rawParts"); err != nil {
		return query{}, err
	}
	if q.bystander, err = parseBool(s.bystander, "bystander"); err != nil {
		return query{}, err
	}
	if q.saved, err = s.savedIDs(); err != nil {
		return query{}, err
	}
	if q.archive || len(q.saved) > 0 { // a call that waits must need little memory
		q.page.wait = 0
	}
	if q.owner, err = a.Verifier.Verify(r.Context(), redeemed); err != nil {
		return query{}, err
	}
	return q, nil
}

const (
	maxWait  = 60 // seconds
	maxLimit = 1000
)

// page is the part of a mailbox that a fetch requests.
type page struct {
	wait     time.Duration // the call waits this long for the first message
	limit    int           // maximum number of messages; 0 means all
	maxBytes int           // maximum size of the envelopes, unless there is only one; 0 means any
	after    string        // id of the last message before the page; "" means from the start
	withMore bool          // whether the response has the member "more"
}

// page returns the requested page. Without the members wait, limit, maxBytes and after, that is the
// whole mailbox, at once.
func (s signedRequest) page() (p page, err error) {
	seconds := 0
	if err := parseInt(s.wait, "wait", 0, maxWait, &seconds); err != nil {
		return page{}, err
	}
	if err := parseInt(s.limit, "limit", 1, maxLimit, &p.limit); err != nil {
		return page{}, err
	}
	if err := parseInt(s.maxBytes, "maxBytes", 1, math.MaxInt32, &p.maxBytes); err != nil {
		return page{}, err
	}
	if s.after != nil {
		// The store checks whether the id belongs to this mailbox.
		p.after, _ = api.String(s.after)
		if len(p.after) != idLength {
			return page{}, badRequest("after must be the id of a message")
		}
	}
	p.wait = time.Duration(seconds) * time.Second
	p.withMore = s.limit != nil || s.maxBytes != nil || s.after != nil
	return p, nil
}

// endsBefore reports whether a page that has count messages ends before the one with which it would have so many bytes.
func (p page) endsBefore(count int, bytes int64) bool {
	isTooLong := p.maxBytes > 0 && bytes > int64(p.maxBytes)
	return count > 0 && (count == p.limit || isTooLong)
}

// parseInt sets n to a number from min to max. Without a value it leaves n unchanged.
func parseInt(value jsontext.Value, name string, min, max int, n *int) error {
	if value == nil {
		return nil
	}
	i, ok := api.Int(value)
	if !ok || i < min || i > max {
		return badRequest(fmt.Sprintf("%s must be a whole number from %d to %d", name, min, max))
	}
	*n = i
	return nil
}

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
	var bytes int64
	for m, err := range messages {
		if err != nil {
			return err
		}
		bytes += m.Size
		more = p.endsBefore(count, bytes)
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

const hex = "0123456789abcdef"

// writeEscaped writes a part of a UTF-8 text as a part of a JSON string. It escapes only
// the characters that RFC 8259 §7 requires. They are single bytes, so the text can be
// split anywhere.
func writeEscaped(out *bufio.Writer, text []byte) error {
	if bytes.IndexByte(text, '"') < 0 && jsonstring.NeedsNoEscape(text) { // as most of a ciphertext
		_, err := out.Write(text)
		return err
	}
	pending := 0 // start of the bytes that are not written yet
	for i, c := range text {
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		out.Write(text[pending:i])
		pending = i + 1
		switch c {
		case '"', '\\':
			out.WriteByte('\\')
			out.WriteByte(c)
		case '\n':
			out.WriteString(`\n`)
		default:
			out.WriteString(`\u00`)
			out.WriteByte(hex[c>>4])
			out.WriteByte(hex[c&0xf])
		}
	}
	_, err := out.Write(text[pending:]) // returns the first error of all writes
	return err
}

// wantsLosses reports whether the client asks what it has lost at this relay.
func (s signedRequest) wantsLosses() (bool, error) { return parseBool(s.losses, "losses") }

// lossesOf returns the member "losses" of a response. It returns nil if the client did not request it, or if the losses
// cannot be read: the client must still get its mail.
func (a *API) lossesOf(ctx context.Context, requested bool, owner did.ID) json.RawMessage {
	if !requested || a.Losses == nil {
		return nil
	}
	losses, err := a.Losses(ctx, owner)
	if err != nil {
		return nil
	}
	text, err := json.Marshal(status.Losses{Expired: losses.Expired, Refused: losses.Refused})
	if err != nil {
		return nil
	}
	return text
}
