// Package zstdcoding is the content coding zstd (RFC 9659). It wins back on the wire what base64 adds to an envelope.
//
// It does not decide whether the other side takes the coding.
package zstdcoding

import (
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// Name is the value of Content-Encoding.
const Name = "zstd"

const (
	// FrameText is how much text one frame has at most. A ciphertext has no repeats, so longer ones would only cost memory.
	FrameText = 64 << 10
	// maxWindow is what the RFC lets a proxy use.
	maxWindow = 8 << 20
)

// The pools hold their tables only until the next garbage collections, and a call needs them only while it computes.
var (
	encoders = sync.Pool{New: func() any {
		// At this level, the encoder would otherwise leave a text without repeats as it is.
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithAllLitEntropyCompression(true), // the options are valid
			zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(FrameText), zstd.WithSingleSegment(false), zstd.WithEncoderCRC(false))
		return e
	}}
	decoders = sync.Pool{New: func() any {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true)) // the options are valid
		return d
	}}
)

// Append appends text to coded in frames of its own. A body may have any number of them.
func Append(coded, text []byte) []byte {
	e := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(e)
	for piece := range slices.Chunk(text, FrameText) {
		coded = e.EncodeAll(piece, coded)
	}
	return coded
}

// ErrNoRoom means that a text is longer than its buffer.
var ErrNoRoom = errors.New("the decoded text is longer than its buffer")

// Decode returns the text of a whole body, in the capacity of buffer.
func Decode(buffer, coded []byte) ([]byte, error) {
	d := decoders.Get().(*zstd.Decoder)
	defer decoders.Put(d)
	text, err := d.DecodeAll(coded, buffer[:0])
	if errors.Is(err, zstd.ErrDecoderSizeExceeded) || len(text) > cap(buffer) {
		return nil, ErrNoRoom
	}
	return text, err
}

// NewReader returns the text of a body as it arrives. The caller must limit both.
func NewReader(coded io.Reader) io.Reader {
	// With a concurrency of 1 it starts no goroutine, and needs no Close.
	d, _ := zstd.NewReader(coded, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow)) // the options are valid
	return d
}
