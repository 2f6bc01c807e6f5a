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

// noTime is the date of an entry without a time, and the first that a ZIP can have.
var noTime = time.Date(1980, time.January, 1, 0, 0, 0, 0, time.UTC)

// Entry is a file or a folder inside the folder.
type Entry struct {
	Path     string    // with slashes, and none at its end
	Modified time.Time // zero for none
	IsFolder bool

	// These are for a file.
	Size         int64
	Checksum     *uint32 // CRC-32; without it, Pack reads the file twice, and Size is only an estimate
	IsExecutable bool
	Open         func() (io.ReadCloser, error)
}

// Pack writes the entries as a ZIP without compression, with each size and checksum before its content. The same entries
// give the same bytes. It reads the files in their order, and checks neither names nor limits. The error for a file is an
// *fs.PathError with the path of its entry.
func Pack(ctx context.Context, w io.Writer, entries []Entry) error {
	archive, buffer := zip.NewWriter(bufio.NewWriterSize(w, bufferBytes)), make([]byte, bufferBytes)
	scratch := zip.NewWriter(io.Discard)
	for _, e := range entries {
		e, err := e.measured(ctx, buffer)
		if err != nil {
			return err
		}
		content, err := archive.CreateRaw(e.header(scratch))
		if err == nil && !e.IsFolder {
			err = e.copyTo(ctx, content, buffer)
		}
		if err != nil {
			return err
		}
	}
	return archive.Close()
}

// Inside returns the entries below a top folder, for a ZIP that is unpacked by hand.
func Inside(top string, entries []Entry) []Entry {
	all := []Entry{{Path: top, IsFolder: true}}
	for _, e := range entries {
		e.Path = top + "/" + e.Path
		all = append(all, e)
	}
	return all
}

// PackedSize returns how many bytes Pack writes, if that is less than 4 GiB. It opens no file.
func PackedSize(entries []Entry) int64 {
	const localHeader, centralHeader, timestamp, directoryEnd = 30, 46, 9, 22
	size := int64(directoryEnd)
	for _, e := range entries {
		size += localHeader + centralHeader + 2*int64(len(e.zipName())) + e.Size
		if e.hasTime() {
			size += 2 * timestamp
		}
	}
	return size
}

func (e Entry) zipName() string {
	if e.IsFolder {
		return e.Path + "/"
	}
	return e.Path
}

// hasTime reports whether the entry's time is in the range of a ZIP's timestamp.
func (e Entry) hasTime() bool { return e.Modified.Unix() > 0 && e.Modified.Unix() <= math.MaxUint32 }

// header tells neither the sender's time zone nor who else may read the file. Only CreateHeader encodes a time and marks a
// name as UTF-8, so a copy of the header first goes through scratch.
func (e Entry) header(scratch *zip.Writer) *zip.FileHeader {
	const sizeFollows = 0x8
	encoded := &zip.FileHeader{Name: e.zipName(), Method: zip.Store, Modified: noTime}
	if e.hasTime() {
		encoded.Modified = e.Modified.UTC()
	}
	scratch.CreateHeader(encoded) // CreateRaw has the same error
	h := *encoded
	h.Flags &^= sizeFollows
	if !e.hasTime() {
		h.Extra = nil // the date must be the same in each time zone
	}
	switch {
	case e.IsFolder:
		h.SetMode(fs.ModeDir | 0o700)
		return &h
	case e.IsExecutable:
		h.SetMode(0o700)
	default:
		h.SetMode(0o600)
	}
	h.CRC32, h.CompressedSize64, h.UncompressedSize64 = *e.Checksum, uint64(e.Size), uint64(e.Size)
	return &h
}

// failure returns err with the path of the entry, in place of any other path.
func (e Entry) failure(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	return &fs.PathError{Op: "reading", Path: e.Path, Err: err}
}
