package redis

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
)

// Transfer copies mail and delivery policies from one store to another.
type Transfer struct{ store *Store }

// Transfer returns what is needed to copy mail from this store or to it.
func (s *Store) Transfer() *Transfer { return &Transfer{s} }

// Origin identifies this store.
func (t *Transfer) Origin(ctx context.Context) (o storage.Origin, err error) {
	o, _, _, err = t.Identify(ctx)
	return o, err
}

// Identify returns the origin, and when the store was begun, by the clock of its server. A backup has the same time. The time
// is zero for a store of an older version. own means that this Store has begun it, whatever that clock said.
func (t *Transfer) Identify(ctx context.Context) (o storage.Origin, created time.Time, own bool, err error) {
	r, err := t.store.call(ctx, "origin")
	if err != nil {
		return o, created, false, fmt.Errorf("identifying the store: %w", err)
	}
	if millis := r.number(1); millis != 0 {
		created = time.UnixMilli(millis).UTC()
	}
	_, err = hex.Decode(o[:], r.bytes(0))
	return o, created, !created.IsZero() && created.UnixMilli() == t.store.created.Load(), err
}

// eachKey calls fn for all keys that match a pattern, some of them perhaps twice. They have the type kind, unless that is "".
func (s *Store) eachKey(ctx context.Context, pattern, kind string, fn func(key string) error) error {
	for scan := s.pages(); !scan.ended; {
		keys, next, err := s.scan(ctx, scan.cursor, pattern, kind)
		if err != nil {
			return err
		}
		for _, key := range keys {
			if err := fn(key); err != nil {
				return err
			}
		}
		scan.turn(next)
	}
	return nil
}

func (s *Store) scan(ctx context.Context, cursor, pattern, kind string) (keys []string, next string, err error) {
	c, err := s.connect(ctx)
	if err != nil {
		return nil, "", err
	}
	defer s.release(c)
	args := []any{cursor, "MATCH", pattern, "COUNT", 1000}
	if kind != "" {
		args = append(args, "TYPE", kind)
	}
	page, err := redis.Values(c.Do("SCAN", args...))
	if err == nil {
		_, err = redis.Scan(page, &next, &keys)
	}
	return keys, next, s.explain(err)
}

// position is a copy with its place in the order of arrival.
type position struct {
	sequence      uint64
	id, recipient string
}

// maxPositions is how many positions are in memory at the same time, except for the positions of one envelope.
const maxPositions = 50_000

// Envelopes yields all envelopes that have not expired, in the order of arrival. It first adds the mail of the
// reference service to the index. It ends after an error.
func (t *Transfer) Envelopes(ctx context.Context) iter.Seq2[storage.KeptEnvelope, error] {
	return func(yield func(storage.KeptEnvelope, error) bool) {
		restarts := t.store.restarts.Load()
		err := t.indexAll(ctx)
		for after, more := uint64(0), true; more && err == nil; {
			var next []position
			if next, more, err = t.positions(ctx, after); err != nil || len(next) == 0 {
				break
			}
			after = next[len(next)-1].sequence
			if !t.yieldEnvelopes(ctx, next, yield) {
				return
			}
		}
		if err == nil && t.store.restarts.Load() != restarts { // the new server may lack what indexAll has added
			err = fmt.Errorf("%w: Redis was restarted or replaced meanwhile", storage.ErrUnavailable)
		}
		if err != nil {
			yield(storage.KeptEnvelope{}, fmt.Errorf("listing all mail: %w", err))
		}
	}
}

// positions returns the next copies after a sequence number, in order. The index has the order of each mailbox
// only, so positions reads all of it and keeps the first ones.
func (t *Transfer) positions(ctx context.Context, after uint64) (next []position, more bool, err error) {
	last := ^uint64(0)
	for scan := t.store.pages(); !scan.ended; {
		page, err := t.store.call(ctx, "kept_page", scan.cursor, after)
		if err != nil {
			return nil, false, err
		}
		for r := page[1:]; len(r) > 0; r = r[3:] {
			if p := (position{uint64(r.number(0)), r.text(1), r.text(2)}); p.sequence <= last {
				next = append(next, p)
			}
		}
		scan.turn(page.text(0))
		if len(next) > 2*maxPositions || scan.ended {
			slices.SortFunc(next, func(a, b position) int {
				return cmp.Or(cmp.Compare(a.sequence, b.sequence), strings.Compare(a.recipient, b.recipient))
			})
			next = slices.Compact(next)
			if len(next) > maxPositions { // it ends with a whole envelope
				last, more = next[maxPositions-1].sequence, true
				next = slices.DeleteFunc(next, func(p position) bool { return p.sequence > last })
			}
		}
	}
	return next, more, nil
}

// maxDescribed is how many copies a call describes, except for the copies of one envelope.
const maxDescribed = 200

// yieldEnvelopes yields the envelopes with these copies. It reports whether the caller wants more.
func (t *Transfer) yieldEnvelopes(ctx context.Context, all []position, yield func(storage.KeptEnvelope, error) bool) bool {
	for len(all) > 0 {
		n := min(len(all), maxDescribed)
		for n < len(all) && all[n].sequence == all[n-1].sequence {
			n++
		}
		envelopes, err := t.kept(ctx, all[:n])
		if err != nil {
			yield(storage.KeptEnvelope{}, fmt.Errorf("reading mail: %w", err))
			return false
		}
		for _, e := range envelopes {
			if !yield(e, nil) {
				return false
			}
		}
		all = all[n:]
	}
	return true
}

// kept returns the envelopes with these copies, which are sorted. It leaves out copies that are gone.
func (t *Transfer) kept(ctx context.Context, copies []position) (envelopes []storage.KeptEnvelope, err error) {
	var args []any
	for _, c := range copies {
		args = append(args, c.recipient, c.id)
	}
	r, err := t.store.call(ctx, "kept", args...)
	if err != nil {
		return nil, err
	}
	for i, c := range copies {
		found := r[6*i:]
		if found.number(0) < 0 {
			continue
		}
		if n := len(envelopes); n == 0 || envelopes[n-1].Position != c.sequence {
			envelopes = append(envelopes, storage.KeptEnvelope{
				Position: c.sequence, Size: found.number(0), Received: found.time(1), Left: found.age(2), NoteRoom: int(found.number(3)), Note: found.bytes(4),
				Body: body{ctx: ctx, store: t.store, recipient: c.recipient, id: c.id, size: found.number(0)}, Shortened: found.number(5) == 1,
			})
		}
		e := &envelopes[len(envelopes)-1]
		e.Copies = append(e.Copies, storage.KeptCopy{ID: c.id, Owner: storage.NameOf(c.recipient), Recipient: c.recipient})
	}
	return envelopes, nil
}

// Policies yields all policy records, including those without a document. It may yield a record twice, and ends
// after an error.
func (t *Transfer) Policies(ctx context.Context) iter.Seq2[storage.KeptPolicy, error] {
	return func(yield func(storage.KeptPolicy, error) bool) {
		for scan := t.store.pages(); !scan.ended; {
			page, err := t.store.call(ctx, "policy_page", scan.cursor)
			if err != nil {
				yield(storage.KeptPolicy{}, fmt.Errorf("listing policies: %w", err))
				return
			}
			for r := page[1:]; len(r) > 0; r = r[4:] {
				if p, err := t.policy(ctx, r.text(0)); !yield(p, err) || err != nil {
					return
				}
			}
			scan.turn(page.text(0))
		}
	}
}

// policy returns the record with a key that scopeKey has made.
func (t *Transfer) policy(ctx context.Context, key string) (p storage.KeptPolicy, err error) {
	records, err := t.store.Mailbox().policies(ctx, storage.PolicyRead{}, key)
	if err != nil {
		return p, err
	}
	names, err := hex.DecodeString(key)
	if err != nil || len(names) != len(p.Persona)+len(p.Recipient) {
		return p, fmt.Errorf("the key of a policy: %w", storage.ErrDamaged)
	}
	copy(p.Recipient[:], names[copy(p.Persona[:], names):])
	p.PolicyRecord = records[0]
	return p, nil
}
