package bolt

import (
	"errors"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// view calls fn in a read transaction. What fn reads is valid only until it returns. fn must not
// call view, because replaceFile may be waiting for fn to return. If the file is being opened again after
// a failed write, view waits for a moment.
func (s *Store) view(fn func(*bbolt.Tx) error) error {
	if s.writer.isClosed() {
		return storage.ErrClosed
	}
	err := s.viewNow(fn)
	if errors.Is(err, berrors.ErrDatabaseNotOpen) {
		s.writer.awaitAttempt()
		err = s.viewNow(fn)
	}
	if errors.Is(err, berrors.ErrDatabaseNotOpen) {
		return s.errNotOpen()
	}
	return err
}

func (s *Store) viewNow(fn func(*bbolt.Tx) error) error {
	s.replacing.RLock()
	defer s.replacing.RUnlock()
	return guard.Do(func() error {
		s.first.Touch()
		return s.db.View(fn)
	})
}
