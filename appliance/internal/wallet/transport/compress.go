package transport

import (
	"context"
	"errors"
	"net/http"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/internal/network/unbase64"
)

// minCompressed is the size in bytes from which an envelope is worth compressing.
const minCompressed = 64 << 10

// postCompressed is post with the content coding of the offer. A proxy or a gateway before the relay may not pass that, so
// a refused body goes again as it is. If that helps, all later ones do.
func (l *Line) postCompressed(ctx context.Context, c call, envelope []byte, headers *headerTransport) call {
	if len(envelope) < minCompressed || !l.takesCoding.Load() {
		return l.post(ctx, c, envelope, headers)
	}
	headers.coding = unbase64.Name
	first := l.post(ctx, c, unbase64.Append(make([]byte, 0, len(envelope)/5*4), envelope), headers)
	if first.err == nil {
		l.hasTakenCoding.Store(true)
	}
	if first.err == nil || ctx.Err() != nil || !l.mayBeForCoding(first) {
		return first
	}
	headers.coding = ""
	second := l.post(ctx, c, envelope, headers)
	if second.err == nil {
		l.takesCoding.Store(false)
	}
	second.followsDoubt = FailureIn(first.result()).MayHaveArrived
	return second
}

// mayBeForCoding reports whether a plain body may pass where a compressed one has failed.
func (l *Line) mayBeForCoding(c call) bool {
	answer, hasAnswered := errors.AsType[*client.Error](c.err)
	if !hasAnswered {
		return !l.hasTakenCoding.Load() && !c.unsent && !errors.Is(c.err, idle.ErrTimeout)
	}
	switch answer.Status {
	case http.StatusBadRequest, http.StatusUnsupportedMediaType:
		return true
	case http.StatusRequestTimeout, http.StatusPreconditionFailed, http.StatusRequestEntityTooLarge, http.StatusTooManyRequests, http.StatusGatewayTimeout:
		return false
	}
	return !l.hasTakenCoding.Load() && !answer.ByRelay
}
