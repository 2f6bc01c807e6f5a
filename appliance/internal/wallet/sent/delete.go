package sent

import (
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
	return f.deleteIf(ctx, func(n name) bool {
		if !n.written.Before(end) || (n.letter != "" && f.isInOutbox(n)) {
			return false
		}
		_, err := Entry{Path: f.pathOf(n)}.Open(secrets)
		return err == nil
	})
}

// Delete removes the copies with these values of Entry.Name, and returns how many. It spares those of the letters that may
// still be delivered.
func (f Folder) Delete(ctx context.Context, names []string) (deleted int, err error) {
	isChosen := map[string]bool{}
	for _, name := range names {
		isChosen[name] = true
	}
	return f.deleteIf(ctx, func(n name) bool { return isChosen[n.stem()] && !f.stateOf(n).IsOpen() })
}

func (f Folder) deleteIf(ctx context.Context, isChosen func(name) bool) (deleted int, err error) {
	names, err := f.names()
	if err != nil {
		return 0, err
	}
	names = slices.DeleteFunc(names, func(n name) bool { return ctx.Err() != nil || !isChosen(n) })
	stems := make([]string, len(names))
	for i, n := range names {
		stems[i] = n.stem()
	}
	err = inbox.Inbox(filepath.Dir(string(f))).Unindex(stems, func() error {
		for _, n := range names {
			if ctx.Err() != nil {
				break
			}
			if err := owned.RemoveAll(f.pathOf(n)); err != nil {
				return err
			}
			deleted++
		}
		return context.Cause(ctx)
	})
	return deleted, err
}

// isInOutbox reports whether the outbox lists the letter of a pending copy, or a command is at work on it.
func (f Folder) isInOutbox(n name) bool {
	l, err := f.outbox().Letter(n.letter)
	isOver := errors.Is(err, fs.ErrNotExist) || err == nil && l.IsForgotten()
	return !isOver || f.outbox().IsBusy(n.letter)
}
