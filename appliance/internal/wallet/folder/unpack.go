package folder

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"runtime"
	"strings"
	"time"
)

// maxDirectoryBytes limits the central directory of a ZIP, which is read into memory.
const maxDirectoryBytes = 12 << 20

var (
	errExpands        = errors.New("its content is larger than the ZIP")
	errLargeDirectory = errors.New("its list of names has more than 12 MiB")
)

// Entries returns what a ZIP has to be unpacked to, or the reason why it must not be unpacked. Each folder, also an implied
// one, comes before its content. Each path occurs once, and is valid on this system, though a disk may take two for the same.
// The files together have at most size bytes, and a reader from Open fails unless it has the declared size and checksum.
func Entries(r io.ReaderAt, size int64) ([]Entry, error) {
	guard := &directoryGuard{ReaderAt: r}
	archive, err := zip.NewReader(guard, size)
	if err != nil {
		return nil, err
	}
	guard.isDone = true
	l, room := listing{index: map[string]int{}, isTaken: map[string]bool{}}, uint64(size)
	for _, f := range archive.File {
		cost := max(f.UncompressedSize64, f.CompressedSize64) // entries that overlap may also cost time for no content
		if cost > room {
			return nil, errExpands
		}
		room -= cost
		e, err := entryOf(f)
		if err != nil {
			return nil, err
		}
		if err := l.add(e); err != nil {
			return nil, err
		}
	}
	return l.entries, nil
}

func entryOf(f *zip.File) (Entry, error) {
	e := Entry{Path: strings.TrimSuffix(f.Name, "/")}
	if err := CheckName(e.Path); err != nil {
		return e, err
	}
	if runtime.GOOS == "windows" && isRefusedOnWindows(UnpackedName(e.Path)) {
		return e, fmt.Errorf("this system does not allow the name %q", e.Path)
	}
	if dateZero := time.Date(1980, 0, 0, 0, 0, 0, 0, time.UTC); !f.Modified.Equal(dateZero) && !f.Modified.Equal(noTime) {
		e.Modified = f.Modified
	}
	switch mode := f.Mode(); mode.Type() {
	case fs.ModeDir:
		e.IsFolder = true
	case 0:
		e.Size, e.IsExecutable, e.Open = int64(f.UncompressedSize64), mode&0o100 != 0, f.Open
	default:
		return e, fmt.Errorf("%q is neither a file nor a folder", e.Path)
	}
	return e, nil
}

// listing collects entries, and the folders that they imply.
type listing struct {
	entries []Entry
	index   map[string]int  // of the entry for each path of the ZIP
	isTaken map[string]bool // the paths of entries
}

func (l *listing) add(e Entry) error {
	if i, isListed := l.index[e.Path]; isListed {
		if !e.IsFolder || !l.entries[i].IsFolder {
			return fmt.Errorf("it has the name %q twice", e.Path)
		}
		if !e.Modified.IsZero() {
			l.entries[i].Modified = e.Modified
		}
		return nil
	}
	if parent, _ := path.Split(e.Path); parent != "" {
		if err := l.add(Entry{Path: strings.TrimSuffix(parent, "/"), IsFolder: true}); err != nil {
			return err
		}
	}
	if len(l.entries) == MaxEntries {
		return ErrTooMany
	}
	l.index[e.Path] = len(l.entries)
	if e.Path = UnpackedName(e.Path); l.isTaken[e.Path] {
		return fmt.Errorf("two of its names would become %q", e.Path)
	}
	l.isTaken[e.Path] = true
	l.entries = append(l.entries, e)
	return nil
}

// directoryGuard bounds the memory of zip.NewReader, which reads headers until one is invalid, whatever the ZIP declares.
type directoryGuard struct {
	io.ReaderAt
	isDone         bool // the directory is read, and the limits no longer apply
	bytes, headers int
}

func (g *directoryGuard) ReadAt(p []byte, offset int64) (int, error) {
	const (
		header, end64 = "PK\x01\x02", "PK\x06\x06" // signatures
		end64Bytes    = 56
		countAt       = 32 // in the ZIP64 end record; NewReader allocates room for this count
		// The search for the directory reads some headers twice, and may meet those of a ZIP inside this one.
		maxHeaders = MaxEntries + 2000
	)
	n, err := g.ReaderAt.ReadAt(p, offset)
	if g.isDone {
		return n, err
	}
	g.bytes += n
	g.headers += bytes.Count(p[:n], []byte(header))
	isEnd64 := n == end64Bytes && bytes.HasPrefix(p, []byte(end64))
	declaresTooMany := isEnd64 && binary.LittleEndian.Uint64(p[countAt:]) > MaxEntries
	switch {
	case declaresTooMany || g.headers > maxHeaders:
		return 0, ErrTooMany
	case g.bytes > maxDirectoryBytes:
		return 0, errLargeDirectory
	}
	return n, err
}
