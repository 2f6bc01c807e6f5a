package subscription

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Document is a text that is replaced as a whole. Several relays may share it.
type Document interface {
	// Read returns the text and its version. The text is nil if it has the version known. An empty document
	// has the version "".
	Read(ctx context.Context, known string) (text []byte, version string, err error)
	// Write replaces the text, which gets a new version. It returns storage.ErrChanged if version is not the
	// last one.
	Write(ctx context.Context, text []byte, version string) error
}

// replicated is a Document whose text can be read before it is safe.
type replicated interface {
	// Confirm returns nil once the present text is as safe as Write makes it.
	Confirm(ctx context.Context) error
}

// table is a map that is kept in a document, by the hash of a mailbox's name. It is safe for concurrent use.
type table[T interface{ end() time.Time }] struct {
	document Document
	now      func() time.Time
	last     atomic.Pointer[content[T]]
}

// content is what a table has in one version of its document. It never changes.
type content[T any] struct {
	version  string
	all      map[string]T
	firstEnd time.Time // of all
}

func newTable[T interface{ end() time.Time }](d Document, now func() time.Time) *table[T] {
	t := &table[T]{document: d, now: now}
	t.last.Store(&content[T]{})
	return t
}

// known returns what was read or written last.
func (t *table[T]) known() map[string]T { return t.last.Load().all }

// hasExpired reports whether anything in known has expired.
func (t *table[T]) hasExpired(now time.Time) bool {
	c := t.last.Load()
	return len(c.all) > 0 && !now.Before(c.firstEnd)
}

// live returns a copy of a map without what has expired.
func live[T interface{ end() time.Time }](all map[string]T, now time.Time) map[string]T {
	copied := make(map[string]T, len(all)+1)
	for key, v := range all {
		if now.Before(v.end()) {
			copied[key] = v
		}
	}
	return copied
}

// read reads the document, unless its last version is known.
func (t *table[T]) read(ctx context.Context) (*content[T], error) { return t.readAfter(ctx, nil, nil) }

// readAfter is like read. If the document has the text that was written, it takes all instead of decoding that.
func (t *table[T]) readAfter(ctx context.Context, written []byte, all map[string]T) (*content[T], error) {
	for {
		known := t.last.Load()
		text, version, err := t.document.Read(ctx, known.version)
		if err != nil || text == nil {
			return known, err
		}
		c := &content[T]{version: version}
		if bytes.Equal(text, written) {
			c.all = all
		} else if len(text) > 0 {
			if err := json.Unmarshal(text, &c.all); err != nil {
				return known, fmt.Errorf("reading the URLs for notifications: %w", err)
			}
		}
		for _, v := range c.all {
			if c.firstEnd.IsZero() || v.end().Before(c.firstEnd) {
				c.firstEnd = v.end()
			}
		}
		if t.last.CompareAndSwap(known, c) { // otherwise a concurrent call may have read a newer version
			return c, nil
		}
	}
}

// change changes a copy of the map with f, and saves it without what has expired. It saves nothing if f returns an
// error.
func (t *table[T]) change(ctx context.Context, f func(map[string]T) error) error {
	for {
		known, err := t.read(ctx)
		if err != nil {
			return err
		}
		next := live(known.all, t.now())
		if err := f(next); err != nil {
			return err
		}
		text, err := json.Marshal(next)
		if err != nil {
			return err
		}
		err = t.document.Write(ctx, text, known.version)
		if errors.Is(err, storage.ErrChanged) {
			continue
		}
		if err == nil {
			_, _ = t.readAfter(ctx, text, next) // if that fails, the next call does it
		}
		return err
	}
}

// remove removes an element. It writes only if there is one.
func (t *table[T]) remove(ctx context.Context, key string) error {
	known, err := t.read(ctx)
	if _, exists := known.all[key]; err != nil || !exists {
		if d, ok := t.document.(replicated); ok && err == nil {
			return d.Confirm(ctx) // this may be the repeat of a removal that was not confirmed
		}
		return err
	}
	return t.change(ctx, func(all map[string]T) error {
		delete(all, key)
		return nil
	})
}
