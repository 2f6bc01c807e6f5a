package folder

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"os"
	"syscall"
)

// ErrChanged means that the bytes that were read from a file are no longer its beginning.
var ErrChanged = errors.New("it has changed while it was read")

// File is an open file that ends where it did when it was opened, so that the reading of a growing log ends.
type File struct {
	io.Reader
	io.ReaderAt
	io.Closer
	Bytes int64
}

// Size returns Bytes.
func (f File) Size() int64 { return f.Bytes }

// FileAt returns a function that opens a File. It refuses what has replaced the listed one, which may be a link to anywhere.
// Before the first reading no bytes can be compared, so until then the file may only grow.
func FileAt(path string, listed fs.FileInfo) func() (io.ReadCloser, error) {
	wasOpened := false
	return func() (io.ReadCloser, error) {
		f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe must not block
		if err != nil {
			return nil, err
		}
		now, err := f.Stat()
		if err != nil {
			f.Close()
			return nil, err
		}
		isRewritten := !wasOpened && now.Size() == listed.Size() && !now.ModTime().Equal(listed.ModTime())
		if isRewritten || now.Size() < listed.Size() || !os.SameFile(now, listed) {
			f.Close()
			return nil, ErrChanged
		}
		wasOpened = true
		return File{io.LimitReader(f, now.Size()), f, f, now.Size()}, nil
	}
}

// Content returns the bytes of a file, or ErrChanged if they are more than limit.
func (e Entry) Content(ctx context.Context, limit int64) ([]byte, error) {
	buffer := make([]byte, bufferBytes)
	e, err := e.measured(ctx, buffer)
	if err != nil || e.Size > limit {
		return nil, cmp.Or(err, ErrChanged)
	}
	content := bytes.NewBuffer(make([]byte, 0, e.Size))
	err = e.copyTo(ctx, content, buffer)
	return content.Bytes(), err
}

const bufferBytes = 64 << 10

// measured returns the entry with its Checksum. If that needs a reading, the reading also decides the Size.
func (e Entry) measured(ctx context.Context, buffer []byte) (Entry, error) {
	if e.IsFolder || e.Checksum != nil {
		return e, nil
	}
	size, checksum, err := e.read(ctx, io.Discard, math.MaxInt64, buffer)
	e.Size, e.Checksum = size, &checksum
	return e, err
}

// copyTo fails unless the file begins with the bytes that were measured.
func (e Entry) copyTo(ctx context.Context, w io.Writer, buffer []byte) error {
	size, checksum, err := e.read(ctx, w, e.Size, buffer)
	if err == nil && (size != e.Size || checksum != *e.Checksum) {
		return e.failure(ErrChanged)
	}
	return err
}

// read copies up to limit bytes of the file. It returns the errors of w and ctx as they are.
func (e Entry) read(ctx context.Context, w io.Writer, limit int64, buffer []byte) (size int64, checksum uint32, err error) {
	f, err := e.Open()
	if err != nil {
		return 0, 0, e.failure(err)
	}
	defer f.Close()
	for r := io.LimitReader(f, limit); ctx.Err() == nil; {
		n, errRead := r.Read(buffer)
		size, checksum = size+int64(n), crc32.Update(checksum, crc32.IEEETable, buffer[:n])
		if _, err := w.Write(buffer[:n]); err != nil || errRead == io.EOF {
			return size, checksum, err
		}
		if errRead != nil {
			return 0, 0, e.failure(errRead)
		}
	}
	return 0, 0, ctx.Err()
}
