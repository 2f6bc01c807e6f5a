package redis

import (
	"context"
	"encoding/hex"
	"errors"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/age"
)

// ReadWaiting lists up to limit messages and limit deliveries in the database of a URL, and looks for a row. It leaves out
// mail of the reference service that no relay has seen. It only reads, and takes at most five seconds.
func ReadWaiting(ctx context.Context, url string, clock storage.Clock, limit int, row string) (storage.Waiting, error) {
	a, err := parseAddress(url)
	if err != nil {
		return storage.Waiting{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := a.dial(ctx)
	if err != nil {
		return storage.Waiting{}, a.explainSentinel(ctx, err)
	}
	defer c.Close()
	return readWaiting(withDeadline(ctx, c), clock, limit, row)
}

func readWaiting(c redis.Conn, clock storage.Clock, limit int, row string) (w storage.Waiting, err error) {
	saved, err := redis.Bytes(c.Do("HGET", storeKey, "clock"))
	if err != nil && !errors.Is(err, redis.ErrNil) {
		return w, err
	}
	now, _, err := age.Restore(clock, saved)
	if err != nil {
		return w, err
	}
	r, err := run(c, "waiting", now.Age(), nil, limit, row)
	if errors.Is(err, errLost) { // the database has no store
		return w, nil
	} else if err != nil {
		return w, err
	}
	w = storage.Waiting{InUse: r.number(1) > 0, HasRow: r.number(2) == 1, Partial: r.number(3) == 1}
	for rest := r[4:]; len(rest) > 0; rest = rest[4:] {
		w.Records = append(w.Records, storage.WaitingRecord{
			Delivery: rest.text(0), Position: uint64(rest.number(1)), Copies: 1, Received: rest.time(2), Left: rest.age(3),
		})
	}
	_, err = hex.Decode(w.Origin[:], r.bytes(0))
	return w, err
}
