package redis

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/table"
)

// IsEmpty reports whether the server at url has no mail, no webhook delivery, no policy and no record of OpenPayload.
// It looks where a relay with that URL would. It only reads, and takes at most five seconds.
func IsEmpty(ctx context.Context, url string) (bool, error) {
	address, err := parseAddress(url)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := address.dial(ctx)
	if err != nil {
		return false, fmt.Errorf("connecting to Redis at %s: %w", address.Shown, address.explainSentinel(ctx, err))
	}
	defer c.Close()
	if _, err := address.locate(withDeadline(ctx, c), false, false); err != nil {
		return false, fmt.Errorf("reading from Redis at %s: %w", address.Shown, address.explainSentinel(ctx, err))
	}
	for _, has := range []func(redis.Conn) (bool, error){hasDeliveries, hasOpenPayload, hasPolicies, hasMail} {
		if found, err := has(withDeadline(ctx, c)); err != nil {
			return false, fmt.Errorf("reading from Redis at %s: %w", address.Shown, address.explainSentinel(ctx, err))
		} else if found {
			return false, nil
		}
	}
	return true, nil
}

func hasDeliveries(c redis.Conn) (bool, error) {
	return redis.Bool(c.Do("EXISTS", "holdmail:deliveries"))
}

func hasOpenPayload(c redis.Conn) (bool, error) {
	for _, kind := range table.Kinds() {
		first, err := redis.Strings(c.Do("ZRANGEBYLEX", "holdmail:row keys", "["+kind.Prefix, "+", "LIMIT", 0, 1))
		if err != nil || kind.Prefix != "" && slices.ContainsFunc(first, kind.Has) {
			return err == nil, err
		}
	}
	return false, nil
}

// hasPolicies reports whether a policy is not cleared.
func hasPolicies(c redis.Conn) (bool, error) {
	return scanUntil(func(cursor string) ([]any, error) {
		return redis.Values(c.Do("HSCAN", "holdmail:policies:documents", cursor))
	}, func(i int, text string) bool { return i%2 == 1 && text != "" })
}

// hasMail reports whether there is mail. It looks for the messages themselves, because the index lacks the messages of
// the reference service.
func hasMail(c redis.Conn) (bool, error) {
	return scanUntil(func(cursor string) ([]any, error) {
		return redis.Values(c.Do("SCAN", cursor, "MATCH", "didcomm:msg:*", "COUNT", 1000))
	}, func(int, string) bool { return true })
}

// scanUntil reads the pages of a scan until it finds an element that is wanted.
func scanUntil(next func(cursor string) ([]any, error), wanted func(place int, element string) bool) (bool, error) {
	for cursor := "0"; ; {
		var elements []string
		page, err := next(cursor)
		if err == nil {
			_, err = redis.Scan(page, &cursor, &elements)
		}
		for i, element := range elements {
			if wanted(i, element) {
				return true, nil
			}
		}
		if err != nil || cursor == "0" {
			return false, err
		}
	}
}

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
