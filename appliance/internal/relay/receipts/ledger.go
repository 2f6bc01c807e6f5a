package receipts

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/storage"
)

const (
	ledgerKey = "#receipts/ledger"
	maxEnded  = 64 // an upload outlasts this many runs that give receipts
)

// ledger is the row that every receipt is compared with. A store has it from its first receipt on.
type ledger struct {
	Key      string `json:"key"`
	Discards uint64 `json:"discards,omitempty"` // how many there were, in all mailboxes
	// Running is the run of a file that has given receipts, and whose end is not in Ended yet.
	Running uint64 `json:"running,omitempty"`
	// Ended has earlier runs, the latest last, each with the position that the next start has found.
	Ended []point `json:"ended,omitempty"`
}

// hasReached reports whether the store has all that an earlier run had at p.
func (l ledger) hasReached(p point) bool {
	return slices.ContainsFunc(l.Ended, func(end point) bool { return end.Run == p.Run && end.Position >= p.Position })
}

// endRun ends the run before the one that has opened the file at a point. It reports whether there was such a run.
func (l *ledger) endRun(opened point) bool {
	if l.Running == 0 || l.Running == opened.Run {
		return false
	}
	l.Ended = append(l.Ended[max(0, len(l.Ended)-maxEnded+1):], point{l.Running, opened.Position})
	l.Running = 0
	return true
}

// Start records how far the last run of a file has come. A copy from the middle of that run would otherwise pass for the
// original, once new mail has made up the difference. Start writes only if that run has given a receipt, and works on a full disk.
func (b *Book) Start(ctx context.Context) error {
	if !b.isFile() {
		return nil
	}
	_, err := b.change(ctx, func(l *ledger) ([]storage.Row, bool, error) { return nil, l.endRun(b.opened), nil })
	if err != nil {
		return fmt.Errorf("ending the receipts of the last run: %w", err)
	}
	return nil
}

// currentLedger returns a ledger that has a key, and knows this run.
func (b *Book) currentLedger(ctx context.Context) (ledger, error) {
	isCurrent := func(l ledger) bool { return l.Key != "" && l.Running == b.opened.Run }
	if l, _, err := b.readLedger(ctx); err != nil || isCurrent(l) {
		return l, err
	}
	return b.change(ctx, func(l *ledger) ([]storage.Row, bool, error) {
		if isCurrent(*l) {
			return nil, false, nil
		}
		if l.Key == "" {
			l.Key = rand.Text()
		}
		l.endRun(b.opened)
		l.Running = b.opened.Run
		return nil, true, nil
	})
}

// readLedger returns the ledger, and the condition that it is unchanged. One that is missing or damaged has no key.
func (b *Book) readLedger(ctx context.Context) (l ledger, unchanged []storage.Row, err error) {
	value, err := b.rows.Get(ctx, ledgerKey)
	if errors.Is(err, storage.ErrDamaged) { // only a file reports that, and it has no other writer
		return ledger{}, nil, nil
	}
	if json.Unmarshal(value, &l) != nil {
		l = ledger{}
	}
	return l, []storage.Row{{Key: ledgerKey, Value: value}}, err
}

// change saves the ledger as edit leaves it, together with the other rows that edit returns. It calls edit again if another
// relay was faster. All rows together are small, so they may use the space that the store keeps for removals.
func (b *Book) change(ctx context.Context, edit func(*ledger) (others []storage.Row, changed bool, err error)) (ledger, error) {
	b.writing.Lock()
	defer b.writing.Unlock()
	for {
		l, unchanged, err := b.readLedger(ctx)
		if err != nil {
			return ledger{}, err
		}
		others, changed, err := edit(&l)
		if err != nil || !changed {
			return l, err
		}
		value, _ := json.Marshal(l) // it has only texts and numbers
		err = b.rows.Change(ctx, storage.RowChange{Expect: unchanged, Set: append(others, storage.Row{Key: ledgerKey, Value: value}), Frees: true})
		if !errors.Is(err, storage.ErrChanged) {
			return l, err
		}
	}
}
