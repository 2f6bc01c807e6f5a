package engine

import (
	"context"
	"errors"
	"log/slog"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

var errNoFile = errors.New("this relay keeps its mail in no file that could be checked")

// Check opens the database that c names, reads everything in it, and returns what is damaged. No relay may use
// the database at the same time.
func Check(ctx context.Context, c config.Config) (found status.Check, err error) {
	if DataFile(c) == "" {
		return found, errNoFile
	}
	opened, err := Open(ctx, c, slog.New(slog.DiscardHandler))
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, opened.Close()) }()
	if found, err = checkStore(ctx, opened.File, func(int64) {}); err != nil || len(found.Damaged) > 0 {
		return found, err
	}
	// Without other users, everything can also be compared at one moment.
	if _, err = opened.Figures.Recount(ctx); errors.Is(err, storage.ErrDamaged) {
		found.Damaged, err = []string{err.Error()}, nil
	}
	return found, err
}
