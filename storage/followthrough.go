package storage

import (
	"context"

	"github.com/holdmail/holdmail/storage/internal/late"
)

// FollowThrough returns the results of f, which writes with its context and then does what follows from the write.
//
// The outcome of a write is unknown while a disk hangs, after a sync has failed, and if the answer of a server is missing.
// FollowThrough then returns that error at once, and f goes on in the background: its call of the engine returns when the
// outcome is known, with nil if the write is stored. The results of f are dropped in that case. The engines limit how
// many functions wait like this, and end their waits when they are closed. f must not write with its context
// from another goroutine, and the caller must not be locked to its thread.
func FollowThrough[T any](ctx context.Context, f func(context.Context) (T, error)) (T, error) {
	return late.Do(ctx, f)
}
