// Package envfile reads and edits a settings file, such as holdmail.env or pull.env.
//
// It knows the syntax of the file, and no setting.
package envfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/storage/durable"
)

// ErrInvalid means that a program cannot start until someone corrects a setting.
var ErrInvalid = errors.New("wrong settings")

// File is a file with lines of the form NAME=value, such as holdmail.env. It has the syntax of systemd's
// EnvironmentFile. It may also have export before a name and a comment after a value, in any encoding that
// durable.DecodeText knows. On Windows a backslash is an ordinary character, and the names become capitals.
type File struct {
	Name     string    // its path
	Entries  []Entry   // the last one with a name counts
	Problems []Problem // lines that probably do not do what is meant
	// Literal has the entries as a new and an old systemd read them.
	Literal [2][]Entry

	home string // what ~ means; "" if it means nothing
}

// Entry is an assignment in a File.
type Entry struct {
	Name, Value string
	Line        int
}

// Problem is a line that has no effect, or another effect than it seems to have.
type Problem struct {
	Line  int
	Text  string // the line itself, which may contain a secret
	Cause string
}

const (
	maxFileBytes  = 1 << 20
	maxEntryBytes = 64 << 10 // Linux passes a program at most twice as much in one variable
)

// Read reads a file. A missing file is empty. The error is ErrInvalid if the file is not text.
func Read(path string) (File, error) {
	saved, err := ReadSaved(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return File{Name: path}, err
	}
	return Parse(path, saved)
}

// ReadSaved returns the bytes of a file, and at most one more than Parse accepts.
func ReadSaved(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, maxFileBytes+1))
}

// Parse is like Read for a file with the given contents.
func Parse(path string, saved []byte) (File, error) {
	f := File{Name: path, home: homeOf(path)}
	if len(saved) > maxFileBytes {
		return f, fmt.Errorf("%w: %s is too long: want at most %d bytes", ErrInvalid, path, maxFileBytes)
	}
	f.Literal = [2][]Entry{literalEntries(string(saved), newSystemd), literalEntries(string(saved), oldSystemd)}
	text, err := durable.DecodeText(saved)
	if err != nil {
		return f, fmt.Errorf("%w: %s: %w", ErrInvalid, path, err)
	}
	for s := range scan(text, typed) {
		if len(s.value) > maxEntryBytes {
			return f, fmt.Errorf("%w: %s is too long: want at most %d bytes", ErrInvalid, f.Place(s.line), maxEntryBytes)
		}
		if cause := s.problem(text[s.start:s.end]); cause != "" {
			f.Problems = append(f.Problems, Problem{s.line, text[s.start:s.end], cause})
		}
		if s.isEntry() {
			f.Entries = append(f.Entries, s.entry())
		}
	}
	return f, nil
}

// Place names a line of the file for a message. Line 0 is the whole file.
func (f File) Place(line int) string {
	if line == 0 {
		return f.Name
	}
	return fmt.Sprintf("%s, line %d", f.Name, line)
}

// Lookup returns the entry that counts for a name.
func (f File) Lookup(name string) (Entry, bool) { return lastEntry(f.Entries, systemName(name)) }

func lastEntry(all []Entry, name string) (last Entry, found bool) {
	for _, e := range all {
		if e.Name == name {
			last, found = e, true
		}
	}
	return last, found
}

// LastEntries returns the entry that counts for each name.
func LastEntries(all []Entry) map[string]Entry {
	last := map[string]Entry{}
	for _, e := range all {
		last[e.Name] = e
	}
	return last
}

// Variables returns the assignments in the text of a File, in the form of os.Environ.
func Variables(text string) (environ []string) {
	f, _ := Parse("", []byte(text)) // Read reports what is not text
	for _, e := range f.Entries {
		environ = append(environ, e.Name+"="+e.Value)
	}
	return environ
}

// literalEntries returns what systemd passes to a service. It ignores a whole file for one byte that is not text.
func literalEntries(saved string, d dialect) (all []Entry) {
	if strings.ContainsRune(saved, 0) {
		return nil
	}
	for s := range scan(saved, d) {
		if s.assigns && !utf8.ValidString(s.name+"="+s.value) {
			return nil
		}
		if s.isEntry() {
			all = append(all, Entry{s.name, s.value, s.line})
		}
	}
	return all
}

// assignmentStart is the pattern for the start of one of our assignments.
const assignmentStart = `((?:HOLDMAIL|ARCHON|CONCH)_[A-Z0-9_]+) *=`

var (
	namePattern = lazy.Regexp(`^[A-Za-z_][A-Za-z0-9_]*$`)
	// assignmentPattern matches the start of one of our assignments.
	assignmentPattern = lazy.Regexp(assignmentStart)
	// gluedPattern matches a line without a line end, to which another was appended.
	gluedPattern = lazy.Regexp(`=\S*` + assignmentStart)
	// typographicPattern matches a value in the quotes of a word processor.
	typographicPattern = lazy.Regexp(`^[“”„‘’‚](.*)[“”‘’]$`)
)

func (s statement) isEntry() bool { return s.assigns && namePattern().MatchString(s.name) }

func (s statement) entry() Entry {
	return Entry{s.name, typographicPattern().ReplaceAllString(s.value, "$1"), s.line}
}

// problem returns what is wrong with a statement that has the given text, or "". It quotes no value.
func (s statement) problem(text string) string {
	switch inside := assignmentPattern().FindStringSubmatch(s.value); {
	case s.name == "" && !s.assigns:
		if glued := gluedPattern().FindStringSubmatch(text); glued != nil {
			return glued[1] + " has no effect, because it is in a comment: put it on a line of its own"
		}
	case !s.isEntry():
		return "the line has no effect: want NAME=value, or # before a comment"
	case s.unclosed:
		return "the value of " + s.name + " has an unclosed quote"
	case inside != nil:
		return inside[1] + " has no effect, because it is part of the value of " + s.name + ": put it on a line of its own, and check the quotes"
	case !utf8.ValidString(s.value):
		return "the value of " + s.name + " is not UTF-8: save the file as UTF-8"
	}
	return ""
}

// SetVariable sets a variable in the text of a File. It replaces the last assignment with that name, because the last
// one counts, or adds a line. Comments and all other lines stay. The result is UTF-8, with lines that end in \n.
func SetVariable(text, name, value string) string {
	text, assignment := plainText(text), name+"="+quote(value)
	all := slices.Collect(scan(text, typed))
	for _, s := range slices.Backward(all) {
		if s.assigns && s.name == systemName(name) {
			// systemd takes a comment after the value for a part of it.
			return text[:s.start] + s.comment(text) + assignment + text[s.end:]
		}
	}
	if n := len(all); n > 0 && all[n-1].end == len(text) {
		text += "\n" // the last value ends in a backslash
	}
	return text + assignment + "\n"
}

// RemoveVariable removes every assignment with a name from the text of a File. It is otherwise like SetVariable.
func RemoveVariable(text, name string) string {
	text = plainText(text)
	var kept strings.Builder
	next := 0
	for s := range scan(text, typed) {
		if s.assigns && s.name == systemName(name) {
			kept.WriteString(text[next:s.start] + s.comment(text))
			next = min(s.end+1, len(text))
		}
	}
	return kept.String() + text[next:]
}

// plainText decodes a text if possible, and ends its last line.
func plainText(text string) string {
	if decoded, err := durable.DecodeText([]byte(text)); err == nil {
		text = decoded
	}
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return text
}

// comment returns the comment after the value as a line of its own, or "".
func (s statement) comment(text string) string {
	if _, comment, ok := strings.Cut(text[s.valueEnd:s.end], "#"); ok {
		return "#" + strings.TrimRight(comment, `\`) + "\n" // older versions of systemd continue a comment after a backslash
	}
	return ""
}

var plainPattern = lazy.Regexp(`^[A-Za-z0-9_.,:/@%+=~*-]*$`)

// quote puts a value into quotes if it needs them.
func quote(value string) string {
	if plainPattern().MatchString(value) {
		return value
	}
	return doubleQuoted(value)
}

// fileCredential is the name of the systemd credential with a copy of the settings file.
const fileCredential = "holdmail.env"

// ReadService is like Read. If the service cannot open the file, it reads the copy that systemd passes as a
// credential, in the folder credentials. That is "" if there is no such folder.
func ReadService(path, credentials string) (File, error) {
	saved, err := ReadSaved(path)
	if err != nil && credentials != "" {
		if copied, errCopy := ReadSaved(filepath.Join(credentials, fileCredential)); errCopy == nil {
			saved, err = copied, nil
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return File{Name: path}, err
	}
	return Parse(path, saved)
}
