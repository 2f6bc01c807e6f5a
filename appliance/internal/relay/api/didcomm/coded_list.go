package didcomm

import (
	"bytes"
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/network/zstdcoding"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// codedIfAsked returns the writer for a list. Only a client that accepts nothing but zstd has asked for it, because
// browsers and libraries name it among others without their user's will.
func codedIfAsked(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	if r.Header.Get("Accept-Encoding") != zstdcoding.Name {
		return w
	}
	return &codedList{ResponseWriter: w, reserve: request.Of(r).Memory.Reserve}
}

// codedList compresses a list that fills its first buffer, if there is memory for that.
type codedList struct {
	http.ResponseWriter
	reserve  func(bytes int64) error
	hasBegun bool
	frame    []byte // nil if the list is not compressed
}

func (c *codedList) Write(text []byte) (written int, err error) {
	const frameBytes = zstdcoding.FrameText + 1<<10 // a frame is hardly longer than its text
	if !c.hasBegun && len(text) >= listBuffer && c.reserve(frameBytes) == nil {
		c.Header().Set("Content-Encoding", zstdcoding.Name)
		c.frame = make([]byte, frameBytes)
	}
	if c.hasBegun = true; c.frame == nil {
		return c.ResponseWriter.Write(text)
	}
	for written < len(text) && err == nil {
		next := nextFrame(text[written:])
		_, err = c.ResponseWriter.Write(zstdcoding.Append(c.frame[:0], next))
		written += len(next)
	}
	return written, err
}

// nextFrame returns the beginning of text, up to the next message. If two messages shared a frame, a sender who sees the
// length of the response could test what the headers of other senders say. Within an envelope, all quotes are escaped.
func nextFrame(text []byte) []byte {
	text = text[:min(len(text), zstdcoding.FrameText)]
	if i := bytes.Index(text[1:], []byte(itemStart)); i >= 0 {
		return text[:1+i]
	}
	return text
}
