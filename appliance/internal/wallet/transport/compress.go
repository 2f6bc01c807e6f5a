package transport

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/internal/network/zstdcoding"
)

// minCompressed is the size in bytes from which an envelope is worth compressing.
const minCompressed = 64 << 10

// maxInZstd returns the size of the largest envelope to compress. A relay holds both the body and its text, and is sure to have
// memory only for one and a half times its upload limit.
func (o Offer) maxInZstd() int64 {
	if !slices.Contains(o.Encodings, zstdcoding.Name) {
		return 0
	}
	return o.UploadLimit / 6 * 5
}

// postCompressed is post with the content coding of the offer. A proxy or a gateway before the relay may not pass that, so
// a refused body goes again as it is. If that helps, all later ones do.
func (l *Line) postCompressed(ctx context.Context, c call, envelope []byte, headers *headerTransport) call {
	if len(envelope) < minCompressed || int64(len(envelope)) > l.maxInZstd.Load() {
		return l.post(ctx, c, envelope, headers)
	}
	headers.coding = zstdcoding.Name
	first := l.post(ctx, c, zstdcoding.Append(make([]byte, 0, len(envelope)/5*4), envelope), headers)
	if first.err == nil {
		l.hasTakenZstd.Store(true)
	}
	if first.err == nil || ctx.Err() != nil || !l.mayBeForCoding(first) {
		return first
	}
	headers.coding = ""
	second := l.post(ctx, c, envelope, headers)
	if second.err == nil {
		l.maxInZstd.Store(0)
	}
	second.unsent = false // the first body may have arrived
	return second
}

// mayBeForCoding reports whether a plain body may pass where a compressed one has failed.
func (l *Line) mayBeForCoding(c call) bool {
	answer, hasAnswered := errors.AsType[*client.Error](c.err)
	if !hasAnswered {
		return !l.hasTakenZstd.Load() && !c.unsent && !errors.Is(c.err, idle.ErrTimeout)
	}
	switch answer.Status {
	case http.StatusBadRequest, http.StatusUnsupportedMediaType:
		return true
	case http.StatusRequestTimeout, http.StatusPreconditionFailed, http.StatusRequestEntityTooLarge, http.StatusTooManyRequests, http.StatusGatewayTimeout:
		return false
	}
	return !l.hasTakenZstd.Load() && !answer.ByRelay
}
