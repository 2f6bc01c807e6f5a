package redis

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/holdmail/holdmail/storage"
)

const (
	// pageLength is the largest number of elements that one call returns for a list.
	pageLength = 100

	// pageBytes limits the messages or notes that one call returns. A list has them in memory until it
	// reads the next ones.
	pageBytes = 32 << 10
)

// List yields the recipient's unexpired messages in the order of arrival. If after is the id of one of them,
// which may be removed already, it yields those that arrived after that message; for any other text but "" it
// yields storage.ErrInvalidID. The position of a message that the reference service has added is known only
// until it is removed. List does not yield messages that arrive after it has begun. It may yield messages that
// are removed meanwhile. It ends after an error.
func (m *Mailbox) List(ctx context.Context, recipient, after string) iter.Seq2[storage.Message, error] {
	next := func(cursor string) (reply, error) {
		return m.store.call(ctx, "list", recipient, after, cursor, pageLength, pageBytes)
	}
	return list(next, 7, func(r reply) storage.Message {
		msg := storage.Message{
			ID: r.text(0), Size: r.number(1), Received: r.time(2), Position: uint64(r.number(4)), Left: r.age(5), Shortened: r.number(6) == 1,
		}
		msg.Body = body{ctx, m.store, recipient, msg.ID, msg.Size, r.bytes(3)}
		return msg
	})
}

// list yields the elements of all pages. next returns the page at a cursor. Its elements have the given number of fields.
func list[T any](next func(cursor string) (reply, error), fields int, element func(reply) T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		for cursor, more := "", true; more; more = cursor != "" {
			page, err := next(cursor)
			if err != nil {
				yield(none, fmt.Errorf("listing: %w", err))
				return
			}
			for r := range slices.Chunk(page[1:], fields) {
				if !yield(element(r), nil) {
					return
				}
			}
			cursor = page.text(0)
		}
	}
}
