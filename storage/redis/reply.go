package redis

import (
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
)

// reply is what a call of the script returns after "ok".
type reply []any

func (r reply) bytes(i int) []byte {
	b, _ := r[i].([]byte)
	return b
}

func (r reply) text(i int) string { return string(r.bytes(i)) }

func (r reply) number(i int) int64 {
	n, _ := redis.Int64(r[i], nil)
	return n
}

// time returns a time in the format of the reference service. The zero time stands for any other text.
func (r reply) time(i int) time.Time {
	t, _ := time.Parse(timeFormat, r.text(i))
	return t
}

// timeFormat is ISO 8601, as JavaScript's toISOString writes it.
const timeFormat = "2006-01-02T15:04:05.000Z"

// statusError is the first word of a reply that is not "ok". The call has changed nothing that the caller
// asked for.
type statusError string

func (e statusError) Error() string {
	if _, ok := refusalIn(e); ok {
		e = "full" // the rest may name a mailbox
	}
	return "the answer is " + string(e)
}

// Unwrap returns the error of package storage that means the same.
func (e statusError) Unwrap() error {
	if _, ok := refusalIn(e); ok {
		return storage.ErrFull
	}
	switch e {
	case "full":
		return storage.ErrFull
	case "changed":
		return storage.ErrChanged
	case "gone":
		return storage.ErrGone
	case "invalid":
		return storage.ErrInvalidID
	case "wrong":
		return storage.ErrDamaged
	}
	return nil
}

const (
	errExpired   statusError = "expired"    // expired records must be removed first
	errLong      statusError = "long"       // a note is too long
	errChanged   statusError = "changed"    // something else has changed since it was read
	errLost      statusError = "lost"       // the store has no secret
	errOtherLine statusError = "other line" // another relay has begun a new line
	errExists    statusError = "exists"     // a delivery with this id exists already
)
