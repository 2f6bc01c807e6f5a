package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// fake is an open file with the least tables: a list of values for each name. It implements Tables.
type fake struct {
	*File
	close func() error

	lastKey atomic.Int64
	batches atomic.Int64 // transactions that were kept

	mu       sync.Mutex // guards calls and makeRoom
	calls    []string   // what the file has asked of the tables
	makeRoom func(*layered.Tx) (bool, error)
}

var errRefused = errors.New("refused")

func (s *fake) called(what ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls = append(s.calls, fmt.Sprint(what...))
}

func (s *fake) Begin(tx *layered.Tx, upkeep bool) (Work, error) {
	s.called("Begin")
	return &fakeWork{s, tx, upkeep}, nil
}

func (s *fake) IsRefusal(err error) bool { return errors.Is(err, errRefused) }
func (s *fake) Reload(*layered.Tx)       { s.called("Reload") }

type fakeWork struct {
	tables *fake
	tx     *layered.Tx
	upkeep bool
}

func (w *fakeWork) MakeRoom() (bool, error) {
	w.tables.mu.Lock()
	defer w.tables.mu.Unlock()
	if w.tables.makeRoom == nil {
		return false, nil
	}
	return w.tables.makeRoom(w.tx)
}

func (w *fakeWork) Finish() error {
	w.tables.called("Finish")
	return nil
}

func (w *fakeWork) End(isKept bool) {
	w.tables.called("End ", isKept)
	if isKept {
		w.tables.batches.Add(1)
	}
}

func (s *fake) load(f *File) (Tables, error) {
	s.File = f
	s.close = sync.OnceValue(func() error { return f.Close(func(*layered.Tx) error { return nil }) })
	return s, f.View(func(tx *layered.Tx) error {
		s.lastKey.Store(int64(tx.ID()) << 20)
		return nil
	})
}

func (s *fake) Close() error { return s.close() }

// valuesOf returns the bucket of the values. A large one is a bucket of pieces.
func valuesOf(tx *layered.Tx) layered.Tree { return tx.Bucket(format.OwnerBucket) }

// putTask returns a task that adds a value to the list of a name, and its key. It first passes its transaction to prepare.
func (s *fake) putTask(value []byte, name string, prepare ...func(*layered.Tx)) (Task, string) {
	key := fmt.Sprintf("%s/%016x", name, s.lastKey.Add(1))
	return Task{Bytes: len(value), Pages: int64(len(value)/pageBytes*17/16 + 8), Run: func(tx *layered.Tx, _ Work) error {
		for _, fn := range prepare {
			fn(tx)
		}
		return putValue(valuesOf(tx), []byte(key), value)
	}}, key
}

func putValue(to layered.Tree, key, value []byte) error {
	if len(value) <= format.InlineBytes {
		return to.Put(key, value)
	}
	pieces, err := to.CreateBucket(key)
	for n, piece := range slices.Collect(slices.Chunk(value, format.PieceBytes)) {
		if err == nil {
			err = pieces.Put(format.PieceKey(n), piece)
		}
	}
	return err
}

func removeValue(from layered.Tree, key string) error {
	if from.Bucket([]byte(key)).Exists() {
		return from.DeleteBucket([]byte(key))
	}
	return from.Delete([]byte(key))
}

func (s *fake) put(ctx context.Context, value []byte, name string, prepare ...func(*layered.Tx)) ([]string, error) {
	task, key := s.putTask(value, name, prepare...)
	return []string{key}, s.Do(ctx, task)
}

func (s *fake) remove(ctx context.Context, keys []string) error {
	return s.Do(ctx, Task{Run: func(tx *layered.Tx, _ Work) (err error) {
		for _, key := range keys {
			err = errors.Join(err, removeValue(valuesOf(tx), key))
		}
		return err
	}})
}

// list returns the keys and the values of a name, oldest first.
func (s *fake) list(name string) (keys []string, values [][]byte, err error) {
	err = s.View(func(tx *layered.Tx) error {
		c, prefix := valuesOf(tx).Cursor(), []byte(name+"/")
		for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
			value := bytes.Clone(v)
			if v == nil {
				_ = valuesOf(tx).Bucket(k).ForEach(func(_, piece []byte) error { value = append(value, piece...); return nil })
			}
			keys, values = append(keys, string(k)), append(values, value)
		}
		return nil
	})
	return keys, values, err
}
