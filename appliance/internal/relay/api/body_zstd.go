package api

import (
	"errors"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/network/zstdcoding"
)

// errNoRoomToDecode means that a body and its text need more than the settings promise to one request, and that this is not free.
var errNoRoomToDecode = errors.New("no memory for both the body in zstd and its text")

// readZstd is readCompressed for zstd. It decodes only once the body has arrived, so that a slow client holds no decoder, and
// the sender's choice of a window costs no memory.
func readZstd(in *wireReader, memory *bodyMemory, declared, limit int64, byFetch bool) ([]byte, error) {
	memory.beside = min(usualText(declared), limit, footprint.Body(limit)-declared-1)
	coded, err := readAll(in, memory, declared, maxCompressed(limit))
	if err != nil {
		return nil, err
	}
	if isInflated := byFetch && len(coded) > 0 && coded[0] == '{'; isInflated {
		if int64(len(coded)) > limit {
			return nil, errTooLarge
		}
		return coded, nil
	}
	defer memory.free(cap(coded))
	for size := usualText(int64(len(coded))); ; size *= 2 {
		size = min(size, limit)
		if int64(cap(coded))+size <= footprint.Body(limit) {
			err = memory.reserve(size, 0)
		} else if memory.Reserve(size) != nil { // a wait may be in vain each time
			err = errNoRoomToDecode
		}
		if err != nil {
			return nil, err
		}
		body, err := zstdcoding.Decode(make([]byte, size), coded)
		if err == nil {
			return body, in.chargeInflated(int64(len(body)))
		}
		memory.free(int(size))
		switch refused := in.chargeInflated(size); {
		case refused != nil:
			return nil, refused
		case !errors.Is(err, zstdcoding.ErrNoRoom):
			return nil, err
		case size == limit:
			return nil, errTooLarge
		}
	}
}

// usualText returns the room for the text of an envelope, which is nearly all base64.
func usualText(codedBytes int64) int64 { return codedBytes/3*4 + footprint.FirstBuffer }
