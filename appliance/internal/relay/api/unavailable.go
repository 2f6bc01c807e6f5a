package api

import (
	"net/http"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Unavailable returns a 503 that asks the client to try again.
func Unavailable(message string, retryAfter time.Duration) Error {
	return Error{Status: http.StatusServiceUnavailable, Message: message, RetryAfter: retryAfter}
}

// StoreRules returns the responses to the errors of a store that is out of order.
func StoreRules() []Rule {
	return []Rule{
		{Is: storage.ErrDiskFull, Answer: Unavailable(storage.ErrDiskFull.Error(), time.Minute)},
		{Is: storage.ErrMemoryFull, Answer: Unavailable(storage.ErrMemoryFull.Error(), time.Minute)},
		{Is: storage.ErrReopening, Answer: Unavailable(storage.ErrReopening.Error(), 10*time.Second)},
		{Is: storage.ErrBroken, Answer: Unavailable(storage.ErrBroken.Error(), time.Minute)},
		{Is: storage.ErrDamaged, Answer: Unavailable(storage.ErrDamaged.Error(), 10*time.Minute)},
		{Is: storage.ErrNotReplicated, Answer: Unavailable(storage.ErrNotReplicated.Error(), 10*time.Second)},
		{Is: storage.ErrNotAnswering, Answer: Unavailable(storage.ErrNotAnswering.Error(), time.Minute)},
		{Is: storage.ErrUnavailable, Answer: Unavailable(storage.ErrUnavailable.Error(), 10*time.Second)},
		{Is: storage.ErrClosed, Answer: Unavailable(storage.ErrClosed.Error(), 10*time.Second)},
	}
}
