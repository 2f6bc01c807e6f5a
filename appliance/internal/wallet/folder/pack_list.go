package folder

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/text/unicode/norm"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// Lister finds the entries of a folder on the disk. It follows no link inside the folder.
type Lister struct {
	// Private has files and folders that are left out.
	Private []fs.FileInfo
	// LeftOut is called for each of those, and for each link, pipe, socket and device.
	LeftOut func(path, why string)

	top     string
	entries []Entry
}

// List returns the entries in sorted order. The error is ErrTooMany, ErrTooDeep, or an *fs.PathError with the path of an
// entry. Each opened file is an io.ReaderAt, and fails with ErrChanged if it has changed since.
func (l Lister) List(top string) ([]Entry, error) {
	l.top = top
	err := l.addChildren("")
	return l.entries, err
}

// onDisk does not clean the path, because "link/.." is not the folder with the link.
func (l *Lister) onDisk(path string) string { return l.top + string(os.PathSeparator) + path }

// addChildren adds all below a prefix, which is "" or ends with a slash.
func (l *Lister) addChildren(prefix string) error {
	names, err := namesIn(l.onDisk(prefix))
	if err != nil {
		return Entry{Path: prefix}.failure(err)
	}
	if len(names) > MaxEntries {
		return ErrTooMany
	}
	slices.Sort(names)
	for _, name := range names {
		if err := l.add(prefix + name); err != nil {
			return err
		}
	}
	return nil
}

// namesIn stops after one name more than MaxEntries.
func namesIn(path string) ([]string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(MaxEntries + 1)
	if err == io.EOF {
		return nil, nil
	}
	return names, err
}

func (l *Lister) add(path string) error {
	e, onDisk := Entry{Path: path}, l.onDisk(path)
	stat, err := os.Lstat(onDisk)
	if err != nil {
		return e.failure(err)
	}
	switch why := l.whyLeftOut(onDisk, stat); {
	case why != "":
		l.LeftOut(path, why)
		return nil
	case len(l.entries) == MaxEntries:
		return ErrTooMany
	case levelsOf(path) > MaxLevels:
		return ErrTooDeep
	}
	e.Modified, e.IsFolder = stat.ModTime(), stat.IsDir()
	if e.IsFolder {
		l.entries = append(l.entries, e)
		return l.addChildren(path + "/")
	}
	e.Size, e.IsExecutable = stat.Size(), stat.Mode()&0o100 != 0
	e.Open = func() (io.ReadCloser, error) { return openListed(onDisk, stat) }
	l.entries = append(l.entries, e)
	return nil
}

// whyLeftOut returns "" for a file or a folder that is packed.
func (l *Lister) whyLeftOut(path string, stat fs.FileInfo) string {
	kind := stat.Mode().Type() &^ fs.ModeDir
	if kind == fs.ModeIrregular { // on Windows, this is a junction, or an ordinary file or folder such as OneDrive's
		kind = fs.ModeSymlink
		if _, err := os.Readlink(path); err != nil {
			kind = 0
		}
	}
	switch {
	case kind == fs.ModeSymlink:
		return "it is a link"
	case kind != 0:
		return "it is a pipe, a socket or a device"
	case slices.ContainsFunc(l.Private, func(private fs.FileInfo) bool { return os.SameFile(private, stat) }):
		return "it has your keys or your mail"
	}
	return ""
}

// listedFile is an open file that must stay as it was listed.
type listedFile struct {
	io.ReaderAt
	io.Closer
	file   *os.File
	listed fs.FileInfo
}

// openListed refuses what has replaced the file, which may be a link to anywhere.
func openListed(path string, listed fs.FileInfo) (io.ReadCloser, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe must not block
	if err != nil {
		return nil, err
	}
	r := listedFile{f, f, f, listed}
	if err := r.check(); err != nil {
		f.Close()
		return nil, err
	}
	return r, nil
}

func (f listedFile) Read(p []byte) (int, error) {
	n, err := f.file.Read(p)
	if err == io.EOF {
		err = cmp.Or(f.check(), err)
	}
	return n, err
}

func (f listedFile) check() error {
	now, err := f.file.Stat()
	if err != nil {
		return err
	}
	if !os.SameFile(now, f.listed) || !now.ModTime().Equal(f.listed.ModTime()) {
		return ErrChanged
	}
	return nil
}

// notOnWindows matches a path with a name that Windows forbids.
var notOnWindows = lazy.Regexp(`(?i)[<>:"\\|?*]|[. ](/|$)|(^|/)(con|prn|aux|nul|(com|lpt)[1-9¹²³]|conin\$|conout\$)(/|$)`)

// CheckPortable returns the reason why some or all readers do not unpack these entries, or nil.
func CheckPortable(entries []Entry) (onSome error) {
	const maxNameBytes, headerBytes = 255, 56
	directoryBytes := 128 << 10 // a reader's search for the directory counts too
	seen := make(map[string]string, len(entries))
	for _, e := range entries {
		if err := CheckName(e.Path); err != nil {
			return err
		}
		if directoryBytes += headerBytes + len(e.Path); directoryBytes > maxDirectoryBytes {
			return errLargeDirectory
		}
		folded := strings.ToLower(norm.NFC.String(e.Path))
		switch twin, hasTwin := seen[folded]; {
		case onSome != nil:
		case hasTwin:
			onSome = fmt.Errorf("%q and %q are one name on macOS or Windows", twin, e.Path)
		case notOnWindows().MatchString(e.Path):
			onSome = fmt.Errorf("the name %q is forbidden on Windows", e.Path)
		case len(path.Base(e.Path)) > maxNameBytes:
			onSome = fmt.Errorf("the name %q is too long for Linux", e.Path)
		}
		seen[folded] = e.Path
	}
	return onSome
}
