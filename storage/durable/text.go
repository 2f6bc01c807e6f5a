package durable

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"
)

// ReadText reads and decodes a text of at most maxBytes. If it is longer, the error names the line at the limit.
func ReadText(r io.Reader, maxBytes int64) (string, error) {
	saved, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	if err != nil {
		return "", err
	}
	if int64(len(saved)) > maxBytes {
		return "", fmt.Errorf("line %d: the text is too long: want at most %d bytes in all", bytes.Count(saved[:maxBytes], []byte("\n"))+1, maxBytes)
	}
	return DecodeText(saved)
}

// ReadJSON is like ReadText, and also returns the errors of CheckJSON.
func ReadJSON(r io.Reader, maxBytes int64) ([]byte, error) {
	text, err := ReadText(r, maxBytes)
	if err != nil {
		return nil, err
	}
	if err := CheckJSON([]byte(text)); err != nil {
		return nil, fmt.Errorf("want JSON: %w", err)
	}
	return []byte(text), nil
}

// ReadSecret returns the JSON in a regular file that has a secret. It returns errExposed, wrapped, if other users have
// access to the file. kind names the expected file in other errors, as in "an identity file".
func ReadSecret(path, kind string, maxBytes int64, errExposed error) ([]byte, error) {
	if stat, err := os.Stat(path); err == nil && stat.IsDir() { // Windows would only deny access
		return nil, fmt.Errorf("%s is not %s", path, kind)
	}
	f, err := OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	stat, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !stat.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not %s", path, kind)
	}
	if IsExposed(stat) {
		return nil, fmt.Errorf("%s: %w", path, errExposed)
	}
	text, err := ReadJSON(f, maxBytes)
	if err != nil {
		return nil, fmt.Errorf("%s is not %s: %w", path, kind, err)
	}
	return text, nil
}

// CheckJSON returns an error with the line and the cause unless a decoded text is JSON. The error omits the text, because
// it may have a key.
func CheckJSON(text []byte) error {
	wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage)))
	if !ok {
		return nil
	}
	cause := "the syntax is wrong"
	switch {
	case strings.Contains(wrong.Error(), "exceeded max depth"):
		cause = "it is nested too deeply"
	case strings.Contains(wrong.Error(), "unexpected end"):
		cause = "it is not complete"
	}
	before := text[:min(max(wrong.Offset-1, 0), int64(len(text)))]
	return fmt.Errorf("line %d: %s", 1+bytes.Count(before, []byte("\n")), cause)
}

// CutComment splits a line of a list into its entry, without white space around it, and all that follows the entry. A
// comment begins with a # at the start of the line or after white space. Another # belongs to the entry, as in a URL.
func CutComment(line string) (entry, after string) {
	line = strings.TrimLeftFunc(line, unicode.IsSpace)
	end, afterSpace := len(line), true
	for i, c := range line {
		if c == '#' && afterSpace {
			end = i
			break
		}
		afterSpace = unicode.IsSpace(c)
	}
	entry = strings.TrimRightFunc(line[:end], unicode.IsSpace)
	return entry, line[len(entry):]
}

// ReplaceEntry returns a line of a list with another entry. Its indentation and its comment stay.
func ReplaceEntry(line, entry string) string {
	old, after := CutComment(line)
	return line[:len(line)-len(old)-len(after)] + entry + after
}

// maxEntry is the length limit of a line without its comment, in bytes.
const maxEntry = 64 << 10

// EachEntry calls do for each line of a decoded list that has an entry. It returns the first error, after the number of
// its line. An entry may have 64 KiB.
func EachEntry(text string, do func(number int, entry string) error) error {
	number := 0
	for line := range strings.Lines(text) {
		number++
		entry, _ := CutComment(line)
		if len(entry) > maxEntry {
			return fmt.Errorf("line %d: the line is too long: want at most %d bytes", number, maxEntry)
		}
		if entry == "" {
			continue
		}
		if err := do(number, entry); err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
	}
	return nil
}

// TextFile is a file that people and other programs change as well, such as a torrc or a unit of systemd.
type TextFile struct {
	Path string
	// Check, if it is not nil, is called with a file that has the new text. If it returns
	// an error, the old file stays.
	Check func(candidate string) error
	// Backup, if it is not "", is the path where Replace keeps the old text.
	Backup string
}

// Read returns the text of the file, or "" if the file does not exist.
func (f TextFile) Read() (string, error) {
	text, err := os.ReadFile(f.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(text), err
}

// Edit replaces the decoded text of the file with what change returns for it. The new file is in UTF-8, and its lines end
// in \r\n if the old file's lines do.
func (f TextFile) Edit(change func(text string) string) error {
	saved, err := f.Read()
	if err != nil {
		return err
	}
	text, err := DecodeText([]byte(saved))
	if err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	text = change(text)
	if strings.Contains(saved, "\r\n") {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return f.Replace(text)
}

// Replace atomically replaces the text of the file. The file keeps its owner and mode.
// A new file has mode 0644, and Replace creates its folder if necessary.
func (f TextFile) Replace(text string) error {
	if err := MakeFolder(filepath.Dir(f.Path)); err != nil {
		return err
	}
	path, err := filepath.EvalSymlinks(f.Path) // replace the target, not the link
	if errors.Is(err, fs.ErrNotExist) {
		return ReplaceFileIf(f.Path, []byte(text), 0o644, f.Check)
	}
	if err != nil {
		return err
	}
	old, err := os.Stat(path)
	if err != nil {
		return err
	}
	return replaceLike(old, path, []byte(text), func(candidate string) error {
		if f.Check != nil {
			if err := f.Check(candidate); err != nil {
				return err
			}
		}
		return f.backUp(path, old)
	})
}

func (f TextFile) backUp(path string, old fs.FileInfo) error {
	if f.Backup == "" {
		return nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return replaceLike(old, f.Backup, text, func(string) error { return nil })
}

// replaceLike replaces a file if check allows it. The new file gets the owner and mode
// of old.
func replaceLike(old fs.FileInfo, path string, text []byte, check func(candidate string) error) error {
	return ReplaceFileIf(path, text, old.Mode().Perm(), func(candidate string) error {
		if err := CopyOwner(candidate, old); err != nil {
			return err
		}
		return check(candidate)
	})
}
