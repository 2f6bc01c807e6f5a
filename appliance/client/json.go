package client

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/holdmail/holdmail/appliance/internal/base/jsonstring"
)

// maxValue is the size limit, in bytes, of a value that is not an envelope.
const maxValue = 64 << 10

var (
	errSyntax  = fmt.Errorf("%w: it is not JSON of the expected form", errNotRelay)
	errTooLong = fmt.Errorf("%w: a value in it is longer than %d bytes", errNotRelay, maxValue)
	// errCut means that the answer ended too early.
	errCut error = outage{errors.New("the answer was cut off")}
)

// jsonReader reads the JSON of a relay that may be hostile, value by value. It holds no
// more than one value in memory.
type jsonReader struct {
	in      limitedReader
	decoder *jsontext.Decoder
	quoted  bytes.Buffer // the last long string
}

func newJSONReader(in io.Reader) *jsonReader {
	r := &jsonReader{in: limitedReader{in: bufio.NewReaderSize(in, 16<<10)}}
	// To reject duplicate names, the decoder would have to remember all of them.
	r.decoder = jsontext.NewDecoder(&r.in, jsontext.AllowDuplicateNames(true))
	return r
}

// object reads an object. It calls member after each name to read the value.
func (r *jsonReader) object(member func(name string) error) error {
	if err := r.begin(jsontext.KindBeginObject); err != nil {
		return err
	}
	for {
		name, err := r.token()
		if err != nil || name.Kind() == jsontext.KindEndObject {
			return err
		}
		if err := member(name.String()); err != nil {
			return err
		}
	}
}

// array reads an array. It calls item to read each item.
func (r *jsonReader) array(item func() error) error {
	if err := r.begin(jsontext.KindBeginArray); err != nil {
		return err
	}
	for {
		r.limit(maxValue)
		if r.decoder.PeekKind() == jsontext.KindEndArray {
			_, err := r.token()
			return err
		}
		if err := item(); err != nil {
			return err
		}
	}
}

// begin reads the bracket that begins an object or array.
func (r *jsonReader) begin(bracket jsontext.Kind) error {
	first, err := r.token()
	if err == nil && first.Kind() != bracket {
		err = errSyntax
	}
	return err
}

func (r *jsonReader) token() (jsontext.Token, error) {
	r.limit(maxValue)
	token, err := r.decoder.ReadToken()
	return token, decodeError(err)
}

// value decodes the next value into v.
func (r *jsonReader) value(v any) error {
	r.limit(maxValue)
	raw, err := r.decoder.ReadValue()
	if err != nil {
		return decodeError(err)
	}
	if json.Unmarshal(raw, v) != nil {
		return errSyntax
	}
	return nil
}

// longString reads a string of up to max bytes, as it is written. A longer one is ErrTooLong. The decoder gets only its quotes.
func (r *jsonReader) longString(max int64) (text string, err error) {
	r.limit(max)
	switch r.decoder.PeekKind() {
	case jsontext.KindString:
		if err = r.in.takeString(&r.quoted); err == nil {
			err = decodeError(r.decoder.SkipValue())
		}
	case jsontext.KindInvalid:
		_, err = r.decoder.ReadValue() // it returns the error of PeekKind
		err = cmp.Or(decodeError(err), errSyntax)
	default:
		return "", errSyntax
	}
	if errors.Is(err, errTooLong) {
		return "", fmt.Errorf("%w: %d bytes", ErrTooLong, max)
	}
	if err != nil {
		return "", err
	}
	if text, err = jsonstring.Unquote(r.quoted.Bytes()); err != nil {
		return "", errSyntax
	}
	return text, nil
}

func (r *jsonReader) skip() error {
	r.limit(maxValue)
	return decodeError(r.decoder.SkipValue())
}

// skipLong skips a value that may be as long as the whole answer.
func (r *jsonReader) skipLong() error {
	r.limit(math.MaxInt64)
	return decodeError(r.decoder.SkipValue())
}

// end checks that only white space is left.
func (r *jsonReader) end() error {
	r.limit(maxValue)
	_, err := r.decoder.ReadToken()
	switch err {
	case io.EOF:
		return nil
	case nil:
		return errSyntax
	default:
		return decodeError(err)
	}
}

// limit sets the size limit of the next value.
func (r *jsonReader) limit(bytes int64) {
	r.in.left = bytes - int64(len(r.decoder.UnreadBuffer()))
}

// decodeError returns the reason for an error of the decoder: a syntax error, the early
// end of the answer, or an error of the reader below.
func decodeError(err error) error {
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case err == nil:
		return nil
	case err == io.EOF || ok && syntax.Err == io.ErrUnexpectedEOF:
		return errCut
	case ok:
		return errSyntax
	default:
		return errors.Unwrap(err)
	}
}

// limitedReader reads up to left bytes. Any more is errTooLong. Each read ends with the first quote, so a decoder that has seen
// the start of a string has none of its text.
type limitedReader struct {
	in   *bufio.Reader
	left int64
}

// peek returns the next bytes without consuming them.
func (l *limitedReader) peek() ([]byte, error) {
	if l.left <= 0 {
		return nil, errTooLong
	}
	if _, err := l.in.Peek(1); err != nil {
		return nil, err
	}
	next, err := l.in.Peek(int(min(int64(l.in.Buffered()), l.left)))
	if i := bytes.IndexByte(next, '"'); i >= 0 {
		next = next[:i+1]
	}
	return next, err
}

func (l *limitedReader) consume(bytes int) {
	_, _ = l.in.Discard(bytes) // they are buffered
	l.left -= int64(bytes)
}

// Read implements io.Reader.
func (l *limitedReader) Read(p []byte) (int, error) {
	next, err := l.peek()
	n := copy(p, next)
	l.consume(n)
	return n, err
}

// takeString sets quoted to a JSON string. Its first quote was just read, and its last quote stays to be read.
func (l *limitedReader) takeString(quoted *bytes.Buffer) error {
	quoted.Reset()
	quoted.WriteByte('"')
	for {
		next, err := l.peek()
		if err == io.EOF {
			return errCut
		}
		if err != nil {
			return err
		}
		quoted.Write(next)
		if jsonstring.IsWhole(quoted.Bytes()) {
			l.consume(len(next) - 1)
			return nil
		}
		l.consume(len(next))
	}
}
