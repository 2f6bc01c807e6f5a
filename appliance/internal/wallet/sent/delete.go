package sent

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// DeleteBefore removes the copies that were written before a time, and returns how many. It spares those of the letters in
// the outbox, and those that the secrets do not open, because identities may share the folder.
func (f Folder) DeleteBefore(ctx context.Context, end time.Time, secrets []didcrypt.Secret) (deleted int, err error) {
	pending, err := namesIn(f.pending())
	ended, endedErr := namesIn(string(f))
	if err := cmp.Or(err, endedErr); err != nil {
		return 0, err
	}
	old := slices.DeleteFunc(append(slices.DeleteFunc(pending, f.isInOutbox), ended...), func(n name) bool { return !n.written.Before(end) })
	stems := make([]string, len(old))
	for i, n := range old {
		stems[i] = n.stem()
	}
	err = inbox.Inbox(filepath.Dir(string(f))).Unindex(stems, func() (err error) {
		deleted, err = f.delete(ctx, old, secrets)
		return err
	})
	return deleted, err
}

// delete removes those of the copies that the secrets open, and returns how many.
func (f Folder) delete(ctx context.Context, names []name, secrets []didcrypt.Secret) (deleted int, err error) {
	for _, n := range names {
		if ctx.Err() != nil {
			break
		}
		if _, err := (Entry{Path: f.pathOf(n)}).Open(secrets); err != nil {
			continue
		}
		if err := owned.RemoveAll(f.pathOf(n)); err != nil {
			return deleted, err
		}
		deleted++
	}
	return deleted, context.Cause(ctx)
}

// isInOutbox reports whether the outbox lists the letter of a pending copy, or a command is at work on it.
func (f Folder) isInOutbox(n name) bool {
	l, err := f.outbox().Letter(n.letter)
	isOver := errors.Is(err, fs.ErrNotExist) || err == nil && l.IsForgotten()
	return !isOver || f.outbox().IsBusy(n.letter)
}
