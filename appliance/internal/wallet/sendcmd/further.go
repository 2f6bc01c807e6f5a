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

// FlagFurtherFiles gives each further file of a pattern, as in --attach *.jpg, a flag of its own. args begins with send or
// reply. isFound reports whether there was such a file, and the caller must then call IgnoreInput.
//
// A word is such a file only if it directly follows an attached file, and is a plain file in the same folder. The recipient
// and the words after "--" never are. Any other path in that place is an error, and so are too many files, for which the
// parser would need hundreds of megabytes.
func FlagFurtherFiles(args []string, takesValue func(flag string) bool) (flagged []string, isFound bool, err error) {
	flagged = slices.Clone(args)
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
		case isFileBeside(word, before):
			flagged[i], attached, isFound = "--attach="+word, word, true
		default:
			return nil, false, fmt.Errorf("nothing was sent, because %s is ambiguous: only a plain file that follows a file of the same folder is attached; "+
				"to attach it, write --attach %s; to send it as the text, put it at the end, after --", displayname.Quote(word), terminal.ShellWord(word))
		}
		if attached != "" {
			count++
		}
	}
	return flagged, isFound, sending.CheckCount(count)
}

// IgnoreInput keeps standard input from being the text, unless the text is "-".
func (f *MessageFlags) IgnoreInput() { f.ignoresInput = true }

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
