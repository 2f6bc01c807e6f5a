package redis

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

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
	return o, created, !created.IsZero() && created.UnixMilli() == t.store.createdMillis.Load(), err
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
	for scan := t.store.newScan(); !scan.ended; {
		page, err := t.store.call(ctx, "kept_page", scan.cursor, after)
		if err != nil {
			return nil, false, err
		}
		for r := page[1:]; len(r) > 0; r = r[3:] {
			if p := (position{uint64(r.number(0)), r.text(1), r.text(2)}); p.sequence <= last {
				next = append(next, p)
			}
		}
		scan.advance(page.text(0))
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

// maxDescribedPerCall is how many copies a call describes, except for the copies of one envelope.
const maxDescribedPerCall = 200

// yieldEnvelopes yields the envelopes with these copies. It reports whether the caller wants more.
func (t *Transfer) yieldEnvelopes(ctx context.Context, all []position, yield func(storage.KeptEnvelope, error) bool) bool {
	for len(all) > 0 {
		n := min(len(all), maxDescribedPerCall)
		for n < len(all) && all[n].sequence == all[n-1].sequence {
			n++
		}
		envelopes, err := t.readEnvelopes(ctx, all[:n])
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

// readEnvelopes returns the envelopes with these copies, which are sorted. It leaves out copies that are gone.
func (t *Transfer) readEnvelopes(ctx context.Context, copies []position) (envelopes []storage.KeptEnvelope, err error) {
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
		for scan := t.store.newScan(); !scan.ended; {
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
			scan.advance(page.text(0))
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

// maxCopiedPerCall limits how many envelopes a call copies, so that others do not wait.
const maxCopiedPerCall = 64

// Copy keeps envelopes of another store, with the ids that they have there. It ignores those that were copied
// before, even if their owners have removed them since. They count towards the caps, which Copy does not check, and
// towards no share. The envelopes must have copies with the names of their recipients, and have Left above zero.
//
// After an error some of them may be copied; calling Copy again is safe.
func (t *Transfer) Copy(ctx context.Context, from storage.Origin, envelopes []storage.ReadEnvelope) (err error) {
	for some := range slices.Chunk(envelopes, maxCopiedPerCall) {
		args := []any{originText(from)}
		for _, e := range some {
			if args, err = appendEnvelope(args, e); err != nil {
				return fmt.Errorf("copying mail: %w", err)
			}
		}
		if _, err := t.store.call(ctx, "copy", args...); err != nil {
			return fmt.Errorf("copying mail: %w", err)
		}
	}
	return nil
}

func appendEnvelope(args []any, e storage.ReadEnvelope) ([]any, error) {
	rest, err := messageEnd(e.Content, e.Received)
	if err != nil {
		return nil, err
	}
	room := 0
	if e.Note != nil {
		room = max(e.NoteRoom, len(e.Note))
	}
	args = append(args, positionText(e.Position), crc32.Checksum(e.Content, crc32.MakeTable(crc32.Castagnoli)),
		len(e.Content)+room, e.Left.Milliseconds(), e.Received.Format(timeFormat), rest, room, e.Note, e.Shortened, len(e.Copies))
	for _, c := range e.Copies {
		quoted, err := jsontext.AppendQuote(nil, c.Recipient)
		if err != nil {
			return nil, fmt.Errorf("the name of a mailbox: %w", err)
		}
		args = append(args, c.Recipient, quoted, c.ID)
	}
	return args, nil
}

func originText(from storage.Origin) string { return fmt.Sprintf("%x", from[:]) }

// positionText returns a text that sorts like the position.
func positionText(position uint64) string { return fmt.Sprintf("%016x", position) }

// Copied yields what Copy has kept, in the order of the positions. It ends after an error.
func (t *Transfer) Copied(ctx context.Context, from storage.Origin) iter.Seq2[storage.CopiedEnvelope, error] {
	return func(yield func(storage.CopiedEnvelope, error) bool) {
		for after := ""; ; {
			page, err := t.store.call(ctx, "next_copied", originText(from), after)
			if err != nil {
				yield(storage.CopiedEnvelope{}, fmt.Errorf("listing copied mail: %w", err))
				return
			}
			if len(page) == 0 {
				return
			}
			for ; len(page) > 0; page = page[6:] {
				after = page.text(0)
				if !yield(t.copied(ctx, page), nil) {
					return
				}
			}
		}
	}
}

func (t *Transfer) copied(ctx context.Context, r reply) storage.CopiedEnvelope {
	position, _ := strconv.ParseUint(r.text(0), 16, 64)
	e := storage.CopiedEnvelope{Position: position, Checksum: uint32(r.number(1)), Copies: int(r.number(2)), Size: r.number(3)}
	if e.Copies > 0 {
		e.Body = body{ctx: ctx, store: t.store, recipient: r.text(4), id: r.text(5), size: e.Size}
	}
	return e
}

// Update removes the copies of envelopes that the other store no longer has, and replaces the notes that have
// changed there. It changes nothing after BeginRemoval, because then the other store loses its mail.
func (t *Transfer) Update(ctx context.Context, from storage.Origin, envelopes []storage.KeptEnvelope) error {
	for some := range slices.Chunk(envelopes, maxCopiedPerCall) {
		args := []any{originText(from)}
		for _, e := range some {
			args = append(args, positionText(e.Position), e.Note != nil, e.Note, len(e.Copies))
			for _, c := range e.Copies {
				args = append(args, c.ID)
			}
		}
		if _, err := t.store.call(ctx, "update_copied", args...); err != nil {
			return fmt.Errorf("updating copied mail: %w", err)
		}
	}
	return nil
}

// BeginRemoval must be called before mail that was copied is removed at the other store. Otherwise Update would
// remove it here too.
func (t *Transfer) BeginRemoval(ctx context.Context, from storage.Origin) error {
	_, err := t.store.call(ctx, "begin_removal", originText(from))
	return err
}

// EndRemoval forgets which envelopes were copied, once the other store has none of them.
func (t *Transfer) EndRemoval(ctx context.Context, from storage.Origin) error {
	_, err := t.store.call(ctx, "end_removal", originText(from))
	return err
}

// SetPolicy keeps a policy record of another store, unless this one has the same revision or a newer one. It
// ignores the caps.
func (t *Transfer) SetPolicy(ctx context.Context, p storage.KeptPolicy) error {
	if _, err := t.store.call(ctx, "copy_policy", p.Persona.String()+p.Recipient.String(), p.Revision, p.Document); err != nil {
		return fmt.Errorf("copying a policy: %w", err)
	}
	return nil
}

// AddDelivery keeps a delivery of another store, with its id, until left has passed. It ignores a delivery that
// exists already, and the caps.
func (t *Transfer) AddDelivery(ctx context.Context, d storage.Delivery, left time.Duration) error {
	_, err := t.store.call(ctx, "add_delivery", d.ID, fmt.Sprintf("%x", d.Hook), computerText(d.Computer), d.Received.Format(timeFormat), d.Sealed,
		left.Milliseconds(), 0, 0, 0, 0)
	if err != nil && !errors.Is(err, errExists) {
		return fmt.Errorf("copying a delivery: %w", err)
	}
	return nil
}

// Discard removes envelopes that were copied to another store.
func (t *Transfer) Discard(ctx context.Context, envelopes []storage.KeptEnvelope) error {
	for some := range slices.Chunk(envelopes, maxCopiedPerCall) {
		var args []any
		for _, e := range some {
			for _, c := range e.Copies {
				args = append(args, c.Recipient, c.ID)
			}
		}
		if _, err := t.store.call(ctx, "discard", args...); err != nil {
			return fmt.Errorf("removing copied mail: %w", err)
		}
	}
	return nil
}

// indexAll makes the index of all mail exact. The reference service may have added mailboxes, and emptied others.
func (t *Transfer) indexAll(ctx context.Context) error {
	done := map[string]bool{}
	for prefix, kind := range map[string]string{inboxPrefix: "set", "holdmail:copies:": "hash"} {
		err := t.store.eachKey(ctx, prefix+"*", kind, func(key string) (err error) {
			if recipient := strings.TrimPrefix(key, prefix); !done[recipient] {
				done[recipient] = true
				_, err = t.store.call(ctx, "index_mailbox", recipient)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Clear removes everything but mail and deliveries, if there are none. It leaves the keys of other programs.
func (t *Transfer) Clear(ctx context.Context) error {
	_, err := t.ClearAfter(ctx, nil, func() error { return nil })
	return err
}

// ClearAfter calls save, and then does what Clear does, all at one moment. If messages or deliveries are left, it
// removes nothing and returns their number. It returns storage.ErrChanged, and removes nothing, if there are rows, or
// if a policy has changed since before save. The damaged envelopes do not count, and their own keys stay until they expire.
func (t *Transfer) ClearAfter(ctx context.Context, damaged []storage.KeptEnvelope, save func() error) (left int64, err error) {
	changes, err := t.store.call(ctx, "policy_changes")
	if err != nil {
		return 0, err
	}
	if err := save(); err != nil {
		return 0, err
	}
	if err := t.indexAll(ctx); err != nil {
		return 0, err
	}
	_, err = t.store.Totals(ctx) // removes expired mail
	if err := errors.Join(err, t.store.Hooks().RemoveExpired(ctx)); err != nil {
		return 0, err
	}
	var copies []any
	for _, e := range damaged {
		for _, c := range e.Copies {
			copies = append(copies, c.Recipient, c.ID)
		}
	}
	args, isOurs := append([]any{len(copies) / 2}, append(copies, changes.text(0))...), ownKeys()
	err = t.store.eachKey(ctx, "holdmail:*", "", func(key string) error {
		if isOurs(key) {
			args = append(args, key)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	r, err := t.store.call(ctx, "clear", args...)
	if errors.Is(err, errChanged) {
		err = storage.ErrChanged
	}
	if err != nil {
		return 0, fmt.Errorf("removing the index: %w", err)
	}
	return r.number(0), nil
}

var keyInScript = pattern(`'(holdmail:[^']+)'`)

// ownKeys returns a function that reports whether the scripts use a key. They name each key, or its beginning up to a colon.
func ownKeys() func(key string) bool {
	var names []string
	files, _ := fs.Glob(scriptFiles, "script/*.lua") // the pattern is valid
	for _, file := range files {
		text := fileText(strings.TrimSuffix(strings.TrimPrefix(file, "script/"), ".lua"))
		for _, found := range keyInScript().FindAllStringSubmatch(text, -1) {
			names = append(names, found[1])
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return func(key string) bool {
		return slices.ContainsFunc(names, func(name string) bool {
			return key == name || strings.HasSuffix(name, ":") && strings.HasPrefix(key, name)
		})
	}
}
