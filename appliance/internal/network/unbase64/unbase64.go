// Package unbase64 is a content coding that wins back on the wire what base64url adds to an envelope. Any four characters of
// that alphabet stand for three bytes, so it needs no knowledge of the text, and restores each byte of it.
// docs/clients/parts.md has the format. The standard codings save as much, and take many times as long.
//
// It does not decide whether the other side takes the coding.
package unbase64

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/segmentio/asm/base64"
)

// Name is the value of Content-Encoding.
const Name = "x-unbase64"

const (
	maxFrame = 12 << 10 // bytes of content
	// The characters that are tried at once. A failure halves their number, and a success doubles it.
	minRun = 64
	maxRun = maxFrame / 3 * 4
)

// Memory is what a call of Append or a reader needs, in bytes.
const Memory = maxFrame + maxRun

// buffers has the two forms of one frame.
type buffers struct {
	content [maxFrame]byte
	text    [maxRun]byte
}

var unused = sync.Pool{New: func() any { return new(buffers) }}

// The kinds of frames.
const (
	literal = 0
	decoded = 1
)

// Append appends the frames for a text to coded. Texts may be split anywhere.
func Append(coded, text []byte) []byte {
	b := unused.Get().(*buffers)
	defer unused.Put(b)
	content, again := b.content[:], b.text[:]
	done := 0 // text before this is in coded
	for at, size := 0, maxRun; len(text)-at >= minRun; {
		run := text[at : at+min(size, len(text)-at)&^3]
		n, err := base64.RawURLEncoding.Decode(content, run)
		if err == nil {
			base64.RawURLEncoding.Encode(again, content[:n])
		}
		switch {
		case err == nil && n/3*4 == len(run) && bytes.Equal(again[:len(run)], run): // a decoder is more tolerant than an encoder
			coded = appendFrames(appendFrames(coded, literal, text[done:at]), decoded, content[:n])
			at, size = at+len(run), min(2*size, maxRun)
			done = at
		case size > minRun:
			size /= 2
		default:
			at += len(run)
		}
	}
	return appendFrames(coded, literal, text[done:])
}

func appendFrames(coded []byte, kind int, content []byte) []byte {
	for frame := range slices.Chunk(content, maxFrame) {
		coded = append(binary.BigEndian.AppendUint16(coded, uint16(2*len(frame)+kind)), frame...)
	}
	return coded
}

// MaxText returns the most text that so many coded bytes stand for.
func MaxText(codedBytes int64) int64 { return codedBytes / 3 * 4 }

var errFrame = errors.New("a frame has a wrong length")

// NewReader returns the text of a body as it arrives.
func NewReader(coded io.Reader) io.Reader { return &reader{coded: coded} }

type reader struct {
	coded io.Reader
	rest  []byte // of the present frame's text
	err   error
	buffers
}

func (r *reader) Read(b []byte) (int, error) {
	if len(r.rest) == 0 && r.err == nil {
		r.rest, r.err = r.next()
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// next returns the text of the next frame, or io.EOF.
func (r *reader) next() ([]byte, error) {
	if _, err := io.ReadFull(r.coded, r.content[:2]); err != nil {
		return nil, err
	}
	head := int(binary.BigEndian.Uint16(r.content[:]))
	length, isDecoded := head/2, head%2 == decoded
	isPartOfGroup := isDecoded && length%3 != 0
	if length == 0 || length > maxFrame || isPartOfGroup {
		return nil, errFrame
	}
	content := r.content[:length]
	switch _, err := io.ReadFull(r.coded, content); {
	case err == io.EOF:
		return nil, io.ErrUnexpectedEOF
	case err != nil:
		return nil, err
	case !isDecoded:
		return content, nil
	}
	base64.RawURLEncoding.Encode(r.text[:], content)
	return r.text[:length/3*4], nil
}
