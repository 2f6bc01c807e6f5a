package client

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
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
}

func newJSONReader(in io.Reader) *jsonReader {
	r := &jsonReader{in: limitedReader{in: in}}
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

// longString reads a string of up to max bytes, as it is written. A longer one is ErrTooLong.
func (r *jsonReader) longString(max int64) (string, error) {
	r.limit(max)
	if kind := r.decoder.PeekKind(); kind != jsontext.KindString && kind != jsontext.KindInvalid {
		return "", errSyntax
	}
	quoted, err := r.decoder.ReadValue()
	if errors.Is(err, errTooLong) {
		return "", fmt.Errorf("%w: %d bytes", ErrTooLong, max)
	}
	if err != nil {
		return "", decodeError(err)
	}
	return unquote(quoted), nil
}

// unquote returns the text of a valid JSON string. Most envelopes have no other escapes than those of their quotes, and
// then need no second pass byte by byte.
func unquote(quoted []byte) string {
	escaped, backslash := quoted[1:len(quoted)-1], []byte(`\`)
	escapes := bytes.Count(escaped, backslash)
	if escapes != bytes.Count(escaped, []byte(`\"`)) {
		text, _ := jsontext.AppendUnquote(nil, quoted) // fails only for an invalid string
		return string(text)
	}
	var text strings.Builder
	text.Grow(len(escaped) - escapes)
	for piece := range bytes.SplitSeq(escaped, backslash) {
		text.Write(piece)
	}
	return text.String()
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

// limitedReader reads up to left bytes. Any more is errTooLong.
type limitedReader struct {
	in   io.Reader
	left int64
}

// Read implements io.Reader.
func (l *limitedReader) Read(p []byte) (int, error) {
	if l.left <= 0 {
		return 0, errTooLong
	}
	n, err := l.in.Read(p[:min(int64(len(p)), l.left)])
	l.left -= int64(n)
	return n, err
}
