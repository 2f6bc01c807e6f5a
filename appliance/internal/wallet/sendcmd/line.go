package sendcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// Line is the command line of send or reply.
type Line struct {
	// Words are for the parser. Each further file of a pattern, as in --attach *.jpg, has a flag of its own.
	Words []string

	typed []string
	text  int // the index of the text, or 0 if there is none or it follows "--"
}

// ReadLine reads args, which begins with send or reply.
//
// A word is a further file only if it directly follows an attached file, and is a plain file in the same folder. The recipient
// and the words after "--" never are. Any other path in that place is an error, and so are too many files, for which the
// parser would need hundreds of megabytes.
func ReadLine(args []string, takesValue func(flag string) bool) (Line, error) {
	l := Line{Words: slices.Clone(args), typed: args}
	var attached string // the word before this one, if that is attached
	var count int
	var hasRecipient bool
	for i := 1; i < len(args) && args[i] != "--"; i++ {
		word, before := args[i], attached
		attached = ""
		switch {
		case word != standardInput && strings.HasPrefix(word, "-"):
			flag, value, hasValue := strings.Cut(word, "=")
			if !hasValue && takesValue(flag) && i+1 < len(args) {
				i++
				value = args[i]
			}
			if flag == "--attach" {
				attached = value
			}
		case !hasRecipient:
			hasRecipient = true
		case before == "" || !namesPath(word):
			l.text = i
		case isFileBeside(word, before):
			l.Words[i], attached = "--attach="+word, word
		default:
			return l, fmt.Errorf("nothing was sent, because %s is ambiguous: only a plain file that follows a file of the same folder is attached; "+
				"to attach it, write --attach %s; %s", displayname.Quote(word), terminal.ShellWord(word), asText)
		}
		if attached != "" {
			count++
		}
	}
	return l, sending.CheckCount(count)
}

const asText = "to send it as the text, put it at the end, after --"

// SetLine must be called before Run.
func (f *MessageFlags) SetLine(l Line) { f.line = l }

// hasBareText reports whether the line has a text that does not follow "--".
func (l Line) hasBareText() bool { return l.text > 0 && l.typed[l.text] != standardInput }

// withoutText returns the line without its bare text.
func (l Line) withoutText() Line {
	return Line{typed: slices.Delete(slices.Clone(l.typed), l.text, l.text+1)}
}

// command returns the line for a shell, with further flags. It keeps all others, so that it reveals no more than the typed one.
func (l Line) command(flags ...string) string {
	end := slices.Index(l.typed, "--")
	if end < 0 {
		end = len(l.typed)
	}
	command := "holdmail"
	for _, word := range slices.Concat(l.typed[:end], flags, l.typed[end:]) {
		command += " " + terminal.ShellWord(word)
	}
	return command
}

// namesPath also reports true for a pattern that has a match on Windows, where nobody can tell whether it was in quotes.
func namesPath(word string) bool {
	paths, err := expandPatterns([]string{word})
	if err != nil || word == standardInput {
		return false
	}
	_, err = os.Lstat(paths[0])
	return err == nil
}

// isFileBeside reports whether a word is a plain file in the folder of the attached file.
func isFileBeside(word, attached string) bool {
	if stat, err := os.Lstat(word); err != nil || !stat.Mode().IsRegular() || attached == standardInput {
		return false
	}
	paths, err := expandPatterns([]string{attached})
	if err != nil {
		return true // the send fails with this error, which says more
	}
	last := paths[len(paths)-1]
	if stat, err := os.Stat(last); err == nil && !stat.Mode().IsRegular() {
		return false
	}
	return os.SameFile(parentOf(word), parentOf(last))
}

// parentOf returns the folder that has a file, or nil. It does not clean the path, which may lead through a link.
func parentOf(path string) os.FileInfo {
	parent, _ := filepath.Split(path)
	stat, _ := os.Stat(parent + ".")
	return stat
}
