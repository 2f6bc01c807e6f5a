package file

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"math"
	"math/bits"
	"os"
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/stream"
)

// bbolt maps a file in powers of two, and 2 GiB of address space have room for 1 GiB, for 256 MiB, and for the heap. A
// 32-bit process therefore streams a larger copy, without mapping it. That takes one long transaction.

// maxMappedCopy is how much a store may hold for a copy that bbolt writes. It leaves room for what arrives meanwhile.
func maxMappedCopy() int64 {
	if bits.UintSize == 32 {
		return 200 << 20
	}
	return math.MaxInt64
}

// mustStream reports whether a copy of the store is too large to be mapped.
func (f *File) mustStream() bool {
	return f.writer.space.Size()-f.writer.space.FreeBytes() > f.opts.MaxMappedCopy
}

// stream writes a copy of the store as it is in from, and syncs it.
func (c *copier) stream(ctx context.Context, f *os.File, from *layered.Tx) error {
	version, err := format.CheckSchema(from)
	if err != nil {
		return err
	}
	c.trees = format.Trees(version)
	return stream.Write(streamedFile{ctx, c, f}, func(root *stream.Bucket) error {
		return c.streamBucket(root, from.Top(), nil)
	})
}

// streamBucket copies what a backup needs of the bucket at path.
func (c *copier) streamBucket(to *stream.Bucket, from layered.Tree, path format.Path) error {
	if len(path) == 1 && bytes.Equal(path[0], format.HeadBucket) {
		return c.streamHead(to, from)
	}
	return from.ForEach(func(key, value []byte) error {
		if value != nil {
			return to.Put(key, value)
		}
		path := append(slices.Clip(path), key)
		inner := from.Bucket(key)
		if !slices.ContainsFunc(c.trees, path.Overlaps) {
			return nil
		}
		return to.Nest(key, inner.Sequence(), func(to *stream.Bucket) error { return c.streamBucket(to, inner, path) })
	})
}

// streamHead copies the head as headOfCopy returns it.
func (c *copier) streamHead(to *stream.Bucket, from layered.Tree) error {
	head, err := c.headOfCopy(from)
	for _, key := range slices.Sorted(maps.Keys(head)) {
		err = cmp.Or(err, to.Put([]byte(key), head[key]))
	}
	return err
}

// streamedFile treats each write like a step of the copier.
type streamedFile struct {
	ctx    context.Context
	copier *copier
	file   *os.File
}

// WriteAt implements io.WriterAt. What it has written is on the disk.
func (f streamedFile) WriteAt(b []byte, at int64) (int, error) {
	if err := f.copier.mayContinue(f.ctx); err != nil {
		return 0, err
	}
	n, err := f.file.WriteAt(b, at)
	f.copier.count(n)
	f.copier.progress(f.copier.copiedBytes)
	return n, cmp.Or(err, f.file.Sync())
}
