// Package stream writes a new bbolt file from keys that come in order. Unlike bbolt it does not map the file, so a
// 32-bit process can copy a store that takes half of its address space.
//
// It never reads a file, and does not know what the keys and values mean.
package stream

import (
	"io"
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// chunkBytes is how much is written at a time, unless a page is larger.
const chunkBytes = 1 << 20

// file is a bbolt file that grows at its end.
type file struct {
	to      io.WriterAt
	written int64  // bytes before pending, including the first two pages
	pending []byte // whole pages
}

// Write writes a file whose buckets fill adds. It writes the first two pages last, and syncs nothing. Each of them has
// a root of its own, so that one damaged page cannot hide all buckets. The older root is the only free space, and the
// file has no list of free pages.
func Write(to io.WriterAt, fill func(root *Bucket) error) error {
	f := &file{to: to, written: 2 * pages.Size}
	b := &Bucket{file: f, twin: &Bucket{file: f}}
	if err := fill(b); err != nil {
		return err
	}
	older, err := b.twin.finish()
	if err != nil {
		return err
	}
	root, err := b.finish()
	if err == nil {
		err = f.flush()
	}
	if err == nil {
		_, err = to.WriteAt(slices.Concat(metaPage(0, older, f.end()), metaPage(1, root, f.end())), 0)
	}
	return err
}

func (f *file) end() pages.ID { return pages.ID((f.written + int64(len(f.pending))) / pages.Size) }

// add adds a page, and returns the element that leads to it.
func (f *file) add(p page) (element, error) {
	e := element{child: f.end()}
	if len(p.elements) > 0 {
		e.key = p.elements[0].key
	}
	f.pending = p.appendTo(f.pending, e.child)
	f.pending = append(f.pending, make([]byte, -len(f.pending)&(pages.Size-1))...)
	if len(f.pending) < chunkBytes {
		return e, nil
	}
	return e, f.flush()
}

func (f *file) flush() error {
	_, err := f.to.WriteAt(f.pending, f.written)
	f.written, f.pending = f.written+int64(len(f.pending)), f.pending[:0]
	return err
}
