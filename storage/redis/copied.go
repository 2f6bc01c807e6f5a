package redis

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/holdmail/holdmail/storage"
)

// maxCopied limits how many envelopes a call copies, so that others do not wait.
const maxCopied = 64

// Copy keeps envelopes of another store, with the ids that they have there. It ignores those that were copied
// before, even if their owners have removed them since. They count towards the caps, which Copy does not check, and
// towards no share. The envelopes must have copies with the names of their recipients, and have Left above zero.
//
// After an error some of them may be copied; calling Copy again is safe.
func (t *Transfer) Copy(ctx context.Context, from storage.Origin, envelopes []storage.ReadEnvelope) (err error) {
	for some := range slices.Chunk(envelopes, maxCopied) {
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
	for some := range slices.Chunk(envelopes, maxCopied) {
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
	for some := range slices.Chunk(envelopes, maxCopied) {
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
