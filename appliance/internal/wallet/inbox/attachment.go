package inbox

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

const (
	filesFolder = "files"

	maxStem      = 150 // bytes of a file's name before its extension
	maxExtension = 16  // bytes
	maxNamesakes = 1000
)

// FilesOf returns the default folder for the attachments of an entry.
func (in Inbox) FilesOf(e Entry) string { return in.path(filesFolder, strconv.Itoa(e.Number)) }

// SaveAttachment writes content to a file in folder, and returns its path. The name is a harmless form of the one that
// the sender wants. It replaces no file and follows no link: if the name is in use for other content, it gets a number.
// The disk decides whether a name is in use, so that also holds where it ignores case or the Unicode normalization form.
func SaveAttachment(folder, wanted string, content []byte) (string, error) {
	return saveNamesake(folder, wanted, hasContent(content), func(path string) error { return createDownload(path, content) })
}

// holdsFunc reports whether a file has the content of an attachment.
type holdsFunc func(path string, stat fs.FileInfo) bool

// saveNamesake returns the first name that holds the attachment, or at which create makes it.
func saveNamesake(folder, wanted string, holds holdsFunc, create func(path string) error) (string, error) {
	if err := owned.MakeFolder(folder); err != nil {
		return "", err
	}
	for n := 1; n <= maxNamesakes; n++ {
		path := filepath.Join(folder, namesake(wanted, n))
		if !paths.IsTaken(path) {
			if err := create(path); !errors.Is(err, fs.ErrExist) { // another command may be saving it too
				return path, err
			}
		}
		if stat, err := os.Lstat(path); err == nil && holds(path, stat) {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s has too many files named like %s", folder, namesake(wanted, 1))
}

// FindAttachment returns the path of the file that SaveAttachment has written, or "" if it is gone or changed. before is the
// number of earlier attachments of the message, each of which may have had the same name.
func FindAttachment(folder, wanted string, content []byte, before int) string {
	return findNamesake(folder, wanted, before, hasContent(content))
}

func findNamesake(folder, wanted string, before int, holds holdsFunc) string {
	for n := 1; ; n++ {
		path := filepath.Join(folder, namesake(wanted, n))
		switch stat, err := os.Lstat(path); {
		case err == nil && holds(path, stat):
			return path
		case err != nil && n > before:
			return ""
		}
	}
}

// HarmlessName returns the name that SaveAttachment gives a file in an empty folder.
func HarmlessName(wanted string) string { return namesake(wanted, 1) }

// namesake returns the name for the nth file of a folder that wants the same name.
func namesake(wanted string, n int) string { return numberedName(wanted, n, allowedStem) }

// PortableName returns a name that is harmless on every system, for the nth file that wants the same name.
func PortableName(wanted string, n int) string { return numberedName(wanted, n, windowsStem) }

func numberedName(wanted string, n int, allowed func(stem, extension string) string) string {
	stem, extension := harmless(wanted)
	stem = allowed(stem, extension)
	if n > 1 {
		stem += "-" + strconv.Itoa(n)
	}
	return stem + extension
}

// windowsStem changes the stem of a harmless name if Windows would take the name for a device, or for the file with which
// Explorer changes a folder. harmless has replaced the $ of CONIN$, the ~ of a short name and the colon of a stream.
func windowsStem(stem, extension string) string {
	if extension == "" {
		stem = strings.TrimRight(stem, ".") // a long name may have been cut there
	}
	if name := stem + extension; paths.IsWindowsDevice(name) || strings.EqualFold(name, "desktop.ini") {
		return "_" + stem
	}
	return stem
}

func hasContent(content []byte) holdsFunc {
	return func(path string, stat fs.FileInfo) bool {
		if !stat.Mode().IsRegular() || stat.Size() != int64(len(content)) {
			return false
		}
		held, err := os.ReadFile(path)
		return err == nil && bytes.Equal(held, content)
	}
}

// harmless returns a name without folders, which is not hidden, is no flag, and has nothing that a terminal or a shell
// would act on.
func harmless(wanted string) (stem, extension string) {
	name := strings.Map(func(c rune) rune {
		if unicode.In(c, unicode.L, unicode.M, unicode.N) || strings.ContainsRune(".-+,", c) {
			return c
		}
		return '_'
	}, wanted[strings.LastIndexAny(wanted, `/\`)+1:])
	name = strings.TrimRight(strings.TrimLeft(name, ".-+"), ".")
	extension = filepath.Ext(name)
	if len(extension) > maxExtension {
		extension = ""
	}
	stem = strings.TrimSuffix(name, extension)
	stem = strings.ToValidUTF8(stem[:min(len(stem), maxStem)], "")
	if stem == "" {
		stem = "attachment"
	}
	return stem, extension
}
