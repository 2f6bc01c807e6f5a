package durable

import (
	"fmt"
	"strings"
	"unicode"
)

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
