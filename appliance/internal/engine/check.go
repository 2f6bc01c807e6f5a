package engine

import (
	"context"
	"errors"
	"log/slog"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/bolt"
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
	checked, err := opened.File.Verify(ctx, func(int64) {})
	return checkStatus(checked), err
}

// checkStatus returns the result of a check in the form that the operator gets.
func checkStatus(c bolt.Checked) status.Check {
	s := status.Check{Messages: c.Held.Messages, Bytes: c.Held.Bytes, Damaged: c.Damaged}
	for _, kind := range c.Counts[min(1, len(c.Counts)):] { // the first are the messages
		s.Others = append(s.Others, status.Count(kind))
	}
	return s
}
