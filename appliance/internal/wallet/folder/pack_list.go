package folder

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// Errors for an entry with which a folder cannot be sent.
var (
	ErrLink    = errors.New("it is a symbolic link")
	ErrPrivate = errors.New("it has your keys, your settings or your mail")
)

// Lister finds the entries of a folder on the disk.
type Lister struct {
	// Private has the files and folders that give ErrPrivate.
	Private []fs.FileInfo
	// LeftOut is called for each pipe, socket and device.
	LeftOut func(path string)

	top     string
	entries []Entry
}

// List returns the entries in sorted order, with the Open of FileAt. The error is ErrTooMany, ErrTooDeep, or an *fs.PathError
// with the path of an entry.
func (l Lister) List(top string) ([]Entry, error) {
	l.top = top
	err := l.addChildren("")
	return l.entries, err
}

// IsPrivate reports whether a file or folder is one of Private.
func (l Lister) IsPrivate(stat fs.FileInfo) bool {
	return slices.ContainsFunc(l.Private, func(private fs.FileInfo) bool { return os.SameFile(private, stat) })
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
	switch kind := kindOf(onDisk, stat); {
	case kind == fs.ModeSymlink:
		return e.failure(ErrLink)
	case kind != 0:
		l.LeftOut(path)
		return nil
	case l.IsPrivate(stat):
		return e.failure(ErrPrivate)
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
	e.Size, e.IsExecutable, e.Open = stat.Size(), stat.Mode()&0o100 != 0, FileAt(onDisk, stat)
	l.entries = append(l.entries, e)
	return nil
}

// kindOf returns 0 for a plain file or a folder.
func kindOf(path string, stat fs.FileInfo) fs.FileMode {
	if kind := stat.Mode().Type() &^ fs.ModeDir; kind != fs.ModeIrregular {
		return kind
	}
	if _, err := os.Readlink(path); err == nil { // on Windows, this is a junction, and else an ordinary file or folder such as OneDrive's
		return fs.ModeSymlink
	}
	return 0
}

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
		name := UnpackedName(e.Path)
		folded := strings.ToLower(norm.NFC.String(name))
		switch twin, hasTwin := seen[folded]; {
		case onSome != nil:
		case hasTwin:
			onSome = fmt.Errorf("%q and %q are one name on some systems", twin, e.Path)
		case isRefusedOnWindows(name):
			onSome = fmt.Errorf("the name %q is forbidden on Windows", e.Path)
		case len(path.Base(e.Path)) > maxNameBytes:
			onSome = fmt.Errorf("the name %q is too long for Linux", e.Path)
		}
		seen[folded] = e.Path
	}
	return onSome
}
