package storagetest

import (
	"context"
	"time"

	"github.com/holdmail/holdmail/storage/internal/late"
)

// AnswerEarly plays an engine that does not know the outcome of a write in time: the [storage.FollowThrough] of ctx returns
// err at once. AnswerEarly returns after the delay, with a context for the write that outlives the caller.
func AnswerEarly(ctx context.Context, err error, delay time.Duration) context.Context {
	late.Release(ctx, err)
	time.Sleep(delay)
	return context.WithoutCancel(ctx)
}
