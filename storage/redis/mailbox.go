package redis

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Mailbox keeps mail.
type Mailbox struct{ store *Store }

// Mailbox returns the store's mail.
func (s *Store) Mailbox() *Mailbox { return &Mailbox{s} }

// Add keeps a copy of e for each recipient. It does what AddAll does with one envelope.
func (m *Mailbox) Add(ctx context.Context, e storage.Envelope) ([]string, error) {
	ids, err := m.AddAll(ctx, []storage.Envelope{e})
	if err != nil {
		return nil, err
	}
	return ids[0], nil
}

// AddAll keeps a copy of each envelope for each of its recipients. It returns the ids of each envelope: one
// for each distinct recipient, in the order of Recipients. After an error other than storage.ErrUnavailable
// it has kept no copy. The error is storage.ErrFull if the envelopes would exceed a cap, and
// storage.ErrMemoryFull if the server has no memory for them. AddAll never removes unexpired mail.
//
// Once AddAll returns nil, the copies are as durable as the configuration of the server makes them.
func (m *Mailbox) AddAll(ctx context.Context, envelopes []storage.Envelope) (ids [][]string, err error) {
	return m.addAll(ctx, envelopes, "")
}

// addAll does what AddAll does. It returns errChanged if there is a policy for scope, which may be "".
func (m *Mailbox) addAll(ctx context.Context, envelopes []storage.Envelope, scope string) (ids [][]string, err error) {
	release, err := m.store.reserveCopies(ctx, envelopes)
	if err != nil {
		return nil, fmt.Errorf("depositing: %w", err)
	}
	defer release()
	args, received, err := m.depositArguments(ctx, envelopes)
	if err == nil {
		ids, err = m.add(ctx, envelopes, received, "add", append(args, scope)...)
	}
	if err != nil {
		return nil, fmt.Errorf("depositing: %w", err)
	}
	return ids, nil
}

// reserveCopies waits until the envelopes can be copied without exceeding Options.CopyBytes. As JSON they may be
// twice as long.
func (s *Store) reserveCopies(ctx context.Context, envelopes []storage.Envelope) (release func(), err error) {
	if err := s.checkOpen("copying"); err != nil {
		return nil, err
	}
	var size int64
	for _, e := range envelopes {
		size += 2 * int64(len(e.Body))
	}
	size = min(size, s.opts.CopyBytes)
	wait := callTimeout
	if len(s.lateWrites.slots) > 0 && (s.down.Load() || s.shortfall() != nil) {
		wait = refusalDelay / 10 // late writes keep their share until the server is back
	}
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if err := s.copyBytes.Acquire(limited, size); err != nil {
		return nil, cmp.Or(ctx.Err(), s.shortfall(), fmt.Errorf("%w: too many deposits wait for it", storage.ErrUnavailable))
	}
	return func() { s.copyBytes.Release(size) }, nil
}

// add makes a call that adds envelopes with the time received, and returns the ids for each.
func (m *Mailbox) add(ctx context.Context, envelopes []storage.Envelope, received time.Time, call string, args ...any) (ids [][]string, err error) {
	var r reply
	err = m.store.withFreshCounts(ctx, func() (err error) {
		r, err = m.store.callWithSpace(ctx, "expire", call, args...)
		return err
	})
	if err != nil {
		look := func(ctx context.Context) (found bool, err error) {
			ids, err = m.find(ctx, envelopes, received)
			return ids != nil, err
		}
		if len(envelopes) > 0 && m.store.isStoredLate(ctx, err, look) {
			return ids, nil
		}
		return nil, err
	}
	at := 0
	for _, e := range envelopes {
		var of []string
		for range distinct(e.Recipients) {
			of = append(of, r.text(at))
			at++
		}
		ids = append(ids, of)
	}
	return ids, nil
}

// callWithSpace makes a call that adds records. Expired records are never the reason for a refusal: they are
// removed with the call expire, in steps, so that others do not wait.
func (s *Store) callWithSpace(ctx context.Context, expire, name string, args ...any) (reply, error) {
	if err := s.refuseIfEvicting(ctx); err != nil {
		return nil, err
	}
	for {
		r, err := s.call(ctx, name, args...)
		if !errors.Is(err, errExpired) {
			return r, err
		}
		if err := s.removeExpired(ctx, expire); err != nil {
			return nil, err
		}
	}
}

// removeExpired repeats a call that removes some expired records until none is left.
func (s *Store) removeExpired(ctx context.Context, expire string) error {
	for {
		r, err := s.call(ctx, expire)
		if err != nil || r.number(0) == 0 {
			return err
		}
	}
}

// RemoveExpired removes the mail that has expired, by the age of the store or by the clock of the server, in short calls.
// It only reads if there is none, except once after that clock has run ahead of the age. It works even when the memory of
// the server is full. Deposits remove some too.
func (m *Mailbox) RemoveExpired(ctx context.Context) error {
	if err := m.store.removeExpired(ctx, "expire"); err != nil {
		return fmt.Errorf("removing expired mail: %w", err)
	}
	return nil
}

// depositArguments returns the limits and the envelopes as arguments, and the time at which they count as received.
func (m *Mailbox) depositArguments(ctx context.Context, envelopes []storage.Envelope) (args []any, now time.Time, err error) {
	now, err = m.store.now(ctx)
	if err != nil {
		return nil, now, err
	}
	caps, shares := m.store.opts.Caps, m.store.opts.Shares
	limits := appendNumber(make([]byte, 0, 21*8), m.store.clockSlack().Milliseconds())
	for _, t := range []storage.Totals{
		{Bytes: caps.TotalBytes, Messages: caps.TotalMessages}, {Bytes: caps.RecipientBytes, Messages: caps.RecipientMessages},
		shares.Source, shares.SourceMailbox, shares.Onion, shares.OnionMailbox, shares.NewOwners, shares.Extras, shares.StrangerExtras,
		cmp.Or(shares.ListedMailbox, shares.SourceMailbox),
	} {
		limits = appendNumber(appendNumber(limits, t.Bytes), int64(t.Messages))
	}
	args = append(make([]any, 0, 3+15*len(envelopes)), limits, len(envelopes))
	for _, e := range envelopes {
		to := distinct(e.Recipients)
		if len(to) == 0 {
			return nil, now, errors.New("an envelope without recipients")
		}
		ttl, room := m.store.opts.MessageTTL, 0
		if e.TTL != 0 {
			ttl = e.TTL
		}
		if e.Note != nil {
			room = len(e.Note) + storage.NoteGrowth
		}
		rest, err := messageEnd(e.Body, now)
		if err != nil {
			return nil, now, err
		}
		args = append(args, len(e.Body)+room, ttl.Milliseconds(), e.Source.Onion, e.Source.Name, now.Format(timeFormat), rest, room, e.Note, e.Shortened, e.SpareBytes, len(to))
		for _, name := range to {
			quoted, err := jsontext.AppendQuote(nil, name)
			if err != nil {
				return nil, now, fmt.Errorf("the name of a mailbox: %w", err)
			}
			args = append(args, name, quoted, extraIn(e.Extras, name), slices.Contains(e.Listed, name))
		}
	}
	return args, now, nil
}

// extraIn tells the scripts whether a recipient's copy is an extra one: see extras.lua.
func extraIn(extras []storage.Extra, recipient string) string {
	switch i := slices.IndexFunc(extras, func(e storage.Extra) bool { return e.Recipient == recipient }); {
	case i < 0:
		return ""
	case extras[i].Listed:
		return "listed"
	}
	return "unlisted"
}

// appendNumber appends n as Lua has it in memory.
func appendNumber(to []byte, n int64) []byte {
	return binary.BigEndian.AppendUint64(to, math.Float64bits(float64(n)))
}

// messageEnd returns the JSON of a message after its recipient.
func messageEnd(body []byte, received time.Time) ([]byte, error) {
	rest := append(make([]byte, 0, len(body)+len(body)/64+192), envelopeStart...)
	rest, err := appendEscaped(rest, body)
	if err != nil {
		return nil, fmt.Errorf("the envelope: %w", err)
	}
	return append(rest, `","received":"`+received.Format(timeFormat)+`"}`...), nil
}

func distinct(names []string) (all []string) {
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		if !seen[name] {
			seen[name] = true
			all = append(all, name)
		}
	}
	return all
}

// Remove removes the recipient's messages with these ids and returns how many there were. It removes expired
// messages, too, but does not count them. It works even when the caps or the memory of the server are full.
//
// After an error some of the messages may be removed; calling Remove again is safe.
func (m *Mailbox) Remove(ctx context.Context, recipient string, ids []string) (removed int, err error) {
	name := "remove"
	if storage.IsSelftest(ctx) {
		name = "remove_selftest"
	}
	for some := range slices.Chunk(ids, maxRemovedPerCall) {
		r, err := m.store.call(ctx, name, append([]any{recipient}, anys(some)...)...)
		if err != nil {
			return removed, fmt.Errorf("removing mail: %w", err)
		}
		removed += int(r.number(0))
	}
	return removed, m.store.checkOpen("removing mail")
}

// maxRemovedPerCall limits how long one call keeps others waiting.
const maxRemovedPerCall = 1000

// AddUnlessPolicy is like Add for an envelope with one recipient, and saves the call of Policies before it. If the
// recipient has a record there, it keeps nothing and returns storage.ErrChanged.
func (m *Mailbox) AddUnlessPolicy(ctx context.Context, e storage.Envelope) ([]string, error) {
	if len(e.Recipients) != 1 {
		return nil, fmt.Errorf("depositing: an envelope with %d recipients, not one", len(e.Recipients))
	}
	ids, err := m.addAll(ctx, []storage.Envelope{e}, scopeKey(storage.PolicyScope{Recipient: e.Recipients[0]}))
	if errors.Is(err, errChanged) {
		word, bit := m.store.withPolicy.bitOf(e.Recipients[0])
		word.Or(bit)
	}
	if err != nil {
		return nil, err
	}
	return ids[0], nil
}

// MayLackPolicy returns false if AddUnlessPolicy has found a policy for this recipient, and rarely for another.
func (m *Mailbox) MayLackPolicy(recipient string) bool {
	word, bit := m.store.withPolicy.bitOf(recipient)
	return word.Load()&bit == 0
}

// recipientSet has a bit for each group of recipients. A bit that is set for another recipient costs one more call.
type recipientSet [4096]atomic.Uint32

func (s *recipientSet) bitOf(recipient string) (word *atomic.Uint32, bit uint32) {
	hash := crc32.ChecksumIEEE([]byte(recipient))
	return &s[hash/32%uint32(len(s))], 1 << (hash % 32)
}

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
