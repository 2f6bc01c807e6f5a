package didcomm

import (
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/unbase64"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// codedIfAsked returns the writer for a list.
func codedIfAsked(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	if !strings.Contains(r.Header.Get("Accept-Encoding"), unbase64.Name) {
		return w
	}
	return &codedList{ResponseWriter: w, reserve: request.Of(r).Memory.Reserve}
}

// codedList compresses a list that fills its first buffer, if there is memory for that.
type codedList struct {
	http.ResponseWriter
	reserve  func(bytes int64) error
	hasBegun bool
	coded    []byte // nil if the list is not compressed
}

func (c *codedList) Write(text []byte) (written int, err error) {
	const codedBytes = listBuffer + 1<<10 // the frames of a text are hardly longer
	if !c.hasBegun && len(text) >= listBuffer && c.reserve(codedBytes+unbase64.Memory) == nil {
		c.Header().Set("Content-Encoding", unbase64.Name)
		c.coded = make([]byte, codedBytes)
	}
	if c.hasBegun = true; c.coded == nil {
		return c.ResponseWriter.Write(text)
	}
	for piece := range slices.Chunk(text, listBuffer) {
		if _, err := c.ResponseWriter.Write(unbase64.Append(c.coded[:0], piece)); err != nil {
			return written, err
		}
		written += len(piece)
	}
	return written, nil
}
