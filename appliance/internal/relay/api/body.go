package api

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/network/unbase64"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/membudget"
)

var errTooLarge = errors.New("body is over the limit")

// Body reads the body of a request and returns it decompressed, as valid UTF-8 and
// without a byte order mark. The limit, in bytes, applies to the decompressed size and is
// inclusive. The memory, at most footprint.Body(limit), is taken from the
// membudget.Reservation of the request. Body waits up to ten seconds for it.
//
// Every error is an *Error with one of these statuses: 413 for a body over the limit, 415
// for an unsupported compression, 408 if the client is too slow, 503 if memory is short,
// and otherwise 400. If the declared length is over the limit, the body is refused before
// it is read.
func Body(r *http.Request, limit int64) ([]byte, error) {
	coding, wireLimit, err := checkHeaders(r, limit)
	if err != nil {
		return nil, err
	}
	in, memory := &wireReader{body: r.Body, left: wireLimit}, newBodyMemory(r.Context(), request.Of(r).Memory)
	var body []byte
	if coding == "" {
		body, err = readAll(in, memory, r.ContentLength, limit)
	} else {
		body, err = readCompressed(in, coding, memory, r.ContentLength, limit, isByFetch(r.Header))
	}
	if err != nil {
		return nil, in.responseTo(err, limit)
	}
	body = bytes.TrimPrefix(body, []byte("\uFEFF"))
	if !utf8.Valid(body) {
		return nil, &Error{Status: http.StatusBadRequest, Message: verdict.NotUTF8}
	}
	return body, nil
}

// RawBody reads the body of a request and returns it unchanged, with at most limit bytes.
// It returns the same errors as Body. The caller must already have reserved the memory, at
// most footprint.Body(limit).
func RawBody(r *http.Request, limit int64) ([]byte, error) {
	if err := CheckRawBody(r, limit); err != nil {
		return nil, err
	}
	in := &wireReader{body: r.Body, left: limit}
	body, err := readAll(in, nil, r.ContentLength, limit)
	if err != nil {
		return nil, in.responseTo(err, limit)
	}
	return body, nil
}

// CheckRawBody returns the error with which RawBody refuses a request because of its
// headers, or nil.
func CheckRawBody(r *http.Request, limit int64) error {
	if r.ContentLength > limit {
		return tooLarge(limit)
	}
	return nil
}

// CheckBody returns the error with which Body refuses a request because of its headers,
// or nil.
func CheckBody(r *http.Request, limit int64) error {
	_, _, err := checkHeaders(r, limit)
	return err
}

// checkHeaders returns the content coding of a body, or "" if it is not compressed, and
// the maximum number of bytes that may arrive.
func checkHeaders(r *http.Request, limit int64) (coding string, wireLimit int64, err error) {
	if coding, err = codingOf(r.Header); err != nil {
		return "", 0, err
	}
	wireLimit = limit
	if coding != "" {
		wireLimit = maxCompressed(limit)
	}
	if r.ContentLength > wireLimit {
		return "", 0, tooLarge(limit)
	}
	return coding, wireLimit, nil
}

// wireReader reads a body as it arrives, and fails if it has more than left bytes.
type wireReader struct {
	body io.Reader
	left int64
	err  error // the last Read returned it
}

// Read reads the next bytes.
func (in *wireReader) Read(p []byte) (int, error) {
	n, err := in.body.Read(p)
	in.left -= int64(n)
	if in.left < 0 {
		err = errTooLarge
	}
	in.err = err
	return n, err
}

// responseTo returns the response to an error that occurred while the body was read or
// decompressed.
func (in *wireReader) responseTo(err error, limit int64) *Error {
	if errors.Is(err, errTooLarge) {
		return tooLarge(limit)
	}
	if e, ok := errors.AsType[*Error](in.err); ok { // the body is over a budget
		return e
	}
	e := &Error{Status: http.StatusBadRequest, Message: verdict.CutOff, Close: true, Cause: err}
	timeout, ok := errors.AsType[net.Error](in.err)
	switch {
	case errors.Is(err, membudget.ErrBusy), errors.Is(err, membudget.ErrPreempted):
		e.Status, e.Message, e.RetryAfter = http.StatusServiceUnavailable, err.Error(), MemoryRetryAfter
	case ok && timeout.Timeout():
		e.Status, e.Message = http.StatusRequestTimeout, "body stalled"
	case in.err == nil || in.err == io.EOF:
		e.Message = "body does not inflate"
	}
	return e
}

// MemoryRetryAfter is the Retry-After of a request that was refused because memory is
// short.
const MemoryRetryAfter = 10 * time.Second

func tooLarge(limit int64) *Error {
	return &Error{
		Status:  http.StatusRequestEntityTooLarge,
		Message: fmt.Sprintf(verdict.OverLimit+"%d bytes", limit),
		Close:   true,
	}
}

const (
	// fastGrowth is the size up to which the buffer is quadrupled instead of doubled.
	fastGrowth = 64 << 10
	// maxMemoryWait is how long a body may wait for memory, in all.
	maxMemoryWait = 10 * time.Second
)

// bodyMemory reserves the memory for one body, and waits for it if necessary. The methods of a nil
// bodyMemory succeed without counting.
type bodyMemory struct {
	*membudget.Reservation
	ctx     context.Context // it ends with the request
	maxWait time.Duration   // the body may still wait this long for memory
}

func newBodyMemory(ctx context.Context, r *membudget.Reservation) *bodyMemory {
	return &bodyMemory{r, ctx, maxMemoryWait}
}

// reserve reserves n bytes of a body that will need rest more, as membudget.Reservation.Wait
// does.
func (m *bodyMemory) reserve(n, rest int64) error {
	if m == nil {
		return nil
	}
	start := time.Now()
	err := m.WaitAtMost(m.ctx, m.maxWait, n, rest)
	m.maxWait -= time.Since(start)
	return err
}

// free frees the memory of a buffer.
func (m *bodyMemory) free(n int) {
	if m != nil {
		m.Free(int64(n))
	}
}

// readAll reads in to its end. It returns errTooLarge if there are more than limit bytes.
// Parameter declared is the Content-Length, or -1 if it is unknown. The buffer grows as
// data arrives, and readAll reserves its memory.
func readAll(in io.Reader, memory *bodyMemory, declared, limit int64) ([]byte, error) {
	var buf []byte
	for {
		if len(buf) == cap(buf) {
			var err error
			if buf, err = grow(buf, memory, declared, limit); err != nil {
				return nil, err
			}
		}
		n, err := in.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		switch {
		case int64(len(buf)) > limit:
			return nil, errTooLarge
		case err == io.EOF:
			return buf, nil
		case err != nil:
			return nil, err
		}
	}
}

// grow copies a full buffer to a larger one.
func grow(full []byte, memory *bodyMemory, declared, limit int64) ([]byte, error) {
	capacity := nextCapacity(int64(len(full)), declared, limit)
	if err := memory.reserve(capacity, laterMemory(capacity, int64(cap(full)), declared)); err != nil {
		return nil, err
	}
	larger := append(make([]byte, 0, capacity), full...)
	memory.free(cap(full))
	return larger, nil
}

// laterMemory returns how many bytes a body of the declared length needs at most, besides a
// buffer and the one before it. It returns 0 if the length is unknown.
func laterMemory(buffer, previous, declared int64) int64 {
	last := declared + 1
	if buffer >= last {
		return 0
	}
	return max(last+last/2-buffer-previous, 0)
}

// nextCapacity returns the capacity of the buffer that replaces a full one of size bytes.
// The last buffer has one byte more than the declared length or the limit, because io.EOF may
// come only with the Read after the last byte, as it does on HTTP/2. It is always at least twice
// as large as the one before it.
func nextCapacity(size, declared, limit int64) int64 {
	largest := limit + 1
	if declared >= size {
		largest = declared + 1
	}
	factor := int64(2)
	if size <= fastGrowth {
		factor = 4
	}
	capacity := max(factor*size, footprint.FirstBuffer)
	if 2*capacity > largest {
		return largest
	}
	return capacity
}

var errTrailingData = errors.New("data after the end of the compressed body")

// codingOf returns the content coding of a body with these headers, or "" if the
// body is not compressed. A body that is compressed more than once is refused.
func codingOf(h http.Header) (string, error) {
	switch coding := strings.ToLower(strings.TrimSpace(strings.Join(h.Values("Content-Encoding"), ","))); coding {
	case "", "identity":
		return "", nil
	case unbase64.Name, "gzip", "deflate":
		return coding, nil
	}
	return "", &Error{
		Status:  http.StatusUnsupportedMediaType,
		Message: verdict.BadEncoding + "gzip, deflate, identity",
		Close:   true,
	}
}

// inflate returns the text of a body in a coding of codingOf.
func inflate(in io.Reader, coding string) (io.Reader, error) {
	switch coding {
	case unbase64.Name:
		return unbase64.NewReader(in), nil
	case "gzip":
		return gzip.NewReader(in)
	}
	return zlib.NewReader(in)
}

// isByFetch reports whether a request was made with JavaScript's fetch, which always sets this header. Archon's
// gateway inflates a body, and hands it to fetch with the Content-Encoding that it came with.
func isByFetch(h http.Header) bool { return h.Get("Sec-Fetch-Mode") != "" }

// maxCompressed returns the maximum compressed size of a body of limit bytes. It is
// slightly larger than limit, because data that cannot be compressed grows. It is needed
// because a gzip stream can have any number of empty members.
func maxCompressed(limit int64) int64 { return limit + limit/64 + 1024 }

// inflated reads what a body is decompressed to.
type inflated struct {
	io.Reader
	in    *wireReader
	bytes int64 // read so far
}

// Read also charges the decompressed bytes.
func (r *inflated) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.bytes += int64(n)
	return n, cmp.Or(r.in.chargeInflated(r.bytes), err)
}

// chargeInflated charges all bytes that the body has been decompressed to, if it has a method for that. Otherwise a client
// could make the relay parse megabytes for the price of kilobytes.
func (in *wireReader) chargeInflated(total int64) error {
	if body, ok := in.body.(interface{ ChargeInflated(total int64) error }); ok {
		if refused := body.ChargeInflated(total); refused != nil {
			in.err = refused
			return refused
		}
	}
	return nil
}

// readCompressed reads in to its end and returns the decompressed data, at most limit
// bytes. With byFetch, the body may be decompressed already.
func readCompressed(in *wireReader, coding string, memory *bodyMemory, declared, limit int64, byFetch bool) ([]byte, error) {
	if err := memory.reserve(footprint.Decompressor, 0); err != nil {
		return nil, err
	}
	defer memory.free(footprint.Decompressor)
	compressed := bufio.NewReader(in)
	first, err := compressed.Peek(1)
	if err != nil {
		return nil, err
	}
	if byFetch && first[0] == '{' { // no coding can begin like a JSON object
		return readAll(compressed, memory, -1, limit)
	}
	plain, err := inflate(compressed, coding)
	if err != nil {
		return nil, err
	}
	most := int64(-1)
	if coding == unbase64.Name && declared >= 0 {
		most = min(unbase64.MaxText(declared), limit)
	}
	body, err := readAll(&inflated{Reader: plain, in: in}, memory, most, limit)
	if err != nil {
		return nil, err
	}
	switch _, err := compressed.ReadByte(); err {
	case io.EOF:
		return body, nil
	case nil:
		return nil, errTrailingData
	default:
		return nil, err
	}
}

// Upload is the body of a request, for a handler that passes it on as it arrives. It stays
// compressed. One goroutine may read it while another calls Err.
type Upload struct {
	io.Closer
	in    wireReader
	limit int64

	mu     sync.Mutex // guards failed
	failed error
}

// OpenUpload returns the body of a request, of which at most limit bytes can be read. It
// refuses the same headers as Body.
func OpenUpload(r *http.Request, limit int64) (*Upload, error) {
	_, wireLimit, err := checkHeaders(r, limit)
	if err != nil {
		return nil, err
	}
	return &Upload{Closer: r.Body, in: wireReader{body: r.Body, left: wireLimit}, limit: limit}, nil
}

// Read reads the next bytes. After the end it keeps returning io.EOF, even if the server has
// closed the body since, as it does when the answer begins.
func (u *Upload) Read(p []byte) (int, error) {
	if u.in.err == io.EOF {
		return 0, io.EOF
	}
	n, err := u.in.Read(p)
	if err != nil && err != io.EOF {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.failed = u.in.responseTo(err, u.limit)
	}
	return n, err
}

// Err returns the response to an error that Read returned, which is an *Error with a status as
// for Body. It returns nil if all reads succeeded.
func (u *Upload) Err() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.failed
}
