package api

import (
	"errors"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/network/zstdcoding"
)

// readZstd is readCompressed for zstd. It decodes only once the body has arrived, so that a slow client holds no decoder, and
// the sender's choice of a window costs no memory.
func readZstd(in *wireReader, memory *bodyMemory, declared, limit int64, byFetch bool) ([]byte, error) {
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
	// The first buffer has room for an envelope, which is nearly all base64.
	for size := int64(len(coded))/3*4 + footprint.FirstBuffer; ; size *= 2 {
		size = min(size, limit)
		if err := memory.reserve(size, 0); err != nil {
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
