package sending

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/appliance/internal/wallet/geotag"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// errUnclean follows the name of a file.
var errUnclean = errors.New("its metadata cannot be removed, and may tell who made it and where; " +
	"leave it out, convert it to a plain JPEG, PNG or MP4, or put it into a ZIP file to send it as it is")

// RemovePositions removes the metadata of pictures and videos, and says so. It fails for a file that it cannot clean. It
// overwrites the content that Attach was given. A file from AttachReader must be a sizedReader, and is not changed.
func (d *Draft) RemovePositions(notify notice.Func) error {
	for i := range d.files {
		f := &d.files[i]
		name := displayname.Quote(f.name)
		report, err := f.removePositions()
		if err != nil {
			return fmt.Errorf("cannot attach %s, so nothing was sent: %w", name, err)
		}
		tellOfPositions(notify, name, report)
	}
	return nil
}

// WithoutPositions is like Draft.RemovePositions for a file in a folder, which must be a sizedReader. It does its work
// when the file is opened.
func WithoutPositions(e folder.Entry, notify notice.Func) folder.Entry {
	original, hasTold := file{name: e.Path, open: e.Open}, false
	e.Open = func() (io.ReadCloser, error) {
		r, report, err := original.openWithoutPositions()
		if err == nil && !hasTold {
			hasTold = true
			tellOfPositions(notify, displayname.Quote(original.name), report)
		}
		return r, err
	}
	return e
}

func tellOfPositions(notify notice.Func, name string, report geotag.Report) {
	if len(report.Patches) > 0 {
		notify.Tell("any GPS position was removed from %s, with the other metadata; your original has not changed", name)
	}
}

// sizedReader is an open file that ends at its Size.
type sizedReader interface {
	io.ReaderAt
	Size() int64
}

// scan returns errUnclean if metadata may be left.
func (f *file) scan(content sizedReader) (geotag.Report, error) {
	report, err := geotag.Scan(content, content.Size(), f.name)
	if err == nil && report.IsUnclean {
		err = errUnclean
	}
	return report, err
}

func (f *file) removePositions() (geotag.Report, error) {
	if f.open == nil {
		report, err := f.scan(bytes.NewReader(f.content))
		report.Apply(f.content, 0)
		return report, err
	}
	original := *f
	f.open = func() (io.ReadCloser, error) { // each reading has its own scan, because the file may have been replaced
		r, _, err := original.openWithoutPositions()
		return r, err
	}
	r, report, err := original.openWithoutPositions()
	if err != nil {
		return report, err
	}
	return report, r.Close()
}

func (f *file) openWithoutPositions() (_ io.ReadCloser, report geotag.Report, err error) {
	r, err := f.open()
	if err != nil {
		return nil, report, err
	}
	err = errors.ErrUnsupported
	at, isSized := r.(sizedReader)
	if isSized {
		report, err = f.scan(at)
	}
	if err == io.EOF {
		err = folder.ErrChanged
	}
	if err != nil {
		r.Close()
		return nil, report, err
	}
	return folder.File{Reader: report.Reader(r), Closer: r, Bytes: at.Size()}, report, nil
}
