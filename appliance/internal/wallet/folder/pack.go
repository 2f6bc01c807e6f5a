package folder

import (
	"archive/zip"
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"time"
)

// ErrChanged means that a file is no longer what its Entry says.
var ErrChanged = errors.New("it has changed while it was read")

// Entry is a file or a folder inside the folder.
type Entry struct {
	Path     string    // with slashes, and none at its end
	Modified time.Time // zero for none
	IsFolder bool

	// These are for a file.
	Size         int64
	IsExecutable bool
	Open         func() (io.ReadCloser, error)
}

// Pack writes the entries as a ZIP without compression. The same entries give the same bytes. It opens each file once, in
// their order, and checks neither names nor limits. The error for a file is an *fs.PathError with the path of its entry.
//
// An entry without a time has the MS-DOS date 0, and no extended timestamp.
func Pack(ctx context.Context, w io.Writer, entries []Entry) error {
	archive, buffer := zip.NewWriter(bufio.NewWriterSize(w, 64<<10)), make([]byte, 64<<10)
	for _, e := range entries {
		content, err := archive.CreateHeader(e.header())
		if err == nil && !e.IsFolder {
			err = e.copyTo(ctx, content, buffer)
		}
		if err != nil {
			return err
		}
	}
	return archive.Close()
}

// PackedSize returns how many bytes Pack writes, if that is less than 4 GiB. It opens no file.
func PackedSize(entries []Entry) int64 {
	const localHeader, centralHeader, timestamp, descriptor, directoryEnd = 30, 46, 9, 16, 22
	size := int64(directoryEnd)
	for _, e := range entries {
		h := e.header()
		size += localHeader + centralHeader + 2*int64(len(h.Name))
		if !h.Modified.IsZero() {
			size += 2 * timestamp
		}
		if !e.IsFolder {
			size += e.Size + descriptor
		}
	}
	return size
}

// header tells neither the sender's time zone nor who else may read the file.
func (e Entry) header() *zip.FileHeader {
	h := &zip.FileHeader{Name: e.Path, Method: zip.Store}
	if seconds := e.Modified.Unix(); seconds > 0 && seconds <= math.MaxUint32 { // the range of a ZIP's timestamp
		h.Modified = e.Modified.UTC()
	}
	switch {
	case e.IsFolder:
		h.Name += "/"
		h.SetMode(fs.ModeDir | 0o700)
	case e.IsExecutable:
		h.SetMode(0o700)
	default:
		h.SetMode(0o600)
	}
	return h
}

// copyTo returns the errors of w and ctx as they are.
func (e Entry) copyTo(ctx context.Context, w io.Writer, buffer []byte) error {
	r, err := e.Open()
	if err != nil {
		return e.failure(err)
	}
	defer r.Close()
	for left := e.Size; ctx.Err() == nil; {
		n, errRead := r.Read(buffer)
		left -= int64(n)
		isShort := errRead == io.EOF && left > 0
		if isShort || left < 0 {
			return e.failure(ErrChanged)
		}
		if _, err := w.Write(buffer[:n]); err != nil || errRead == io.EOF {
			return err
		}
		if errRead != nil {
			return e.failure(errRead)
		}
	}
	return ctx.Err()
}

// failure returns err with the path of the entry, in place of any other path.
func (e Entry) failure(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	return &fs.PathError{Op: "reading", Path: e.Path, Err: err}
}
