package migration

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/storage"
)

// verify reads all copied mail at the target, and compares it with the source. It returns how much there is.
func (c *copier) verify(ctx context.Context) (same storage.Totals, err error) {
	missing, notes, mailboxes := -c.result.Damaged, 0, map[storage.Name]bool{}
	for p, err := range c.pairs(ctx, c.from) {
		switch {
		case err != nil:
			return same, err
		case p.kept == nil || p.kept.Position > c.last: // it is gone or new since the copy
			continue
		case p.copied == nil:
			missing++
			continue
		case p.copied.Copies == 0: // its owners have removed it at the target
			continue
		}
		if err := check(*p.kept, *p.copied); err != nil {
			return same, err
		}
		if p.kept.Note != nil {
			notes++
		}
		for _, copy := range p.kept.Copies {
			mailboxes[copy.Owner] = true
		}
		add(&same, p.copied.Copies, p.copied.Size)
		c.progress("comparing", same)
	}
	if missing > c.result.Nameless {
		return same, fmt.Errorf("the target lacks %d envelopes of the source: run the migration again", missing)
	}
	c.count("mailboxes", len(mailboxes))
	c.count("notes on mail to send on", notes)
	return same, nil
}

// check returns an error if the target does not have the body that was copied.
func check(kept storage.KeptEnvelope, copied storage.CopiedEnvelope) error {
	sum, err := checksum(copied.Body)
	if errors.Is(err, storage.ErrGone) {
		return nil
	}
	if err == nil && (sum != copied.Checksum || copied.Size != kept.Size) {
		err = storage.ErrDamaged
	}
	if err != nil {
		return fmt.Errorf("reading a message at the target: %w", err)
	}
	return nil
}
