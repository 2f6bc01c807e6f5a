package runnable

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/storage/durable"
)

// Misreading is an encoding that the interpreter of a script cannot read. The script starts all the same.
type Misreading struct {
	Problem
	// Certain is false if the script may work anyway, for example because only a comment is misread.
	Certain bool
}

const (
	utf8Mark       = "\xef\xbb\xbf"
	maxScriptBytes = 1 << 20 // how much of a script is read
	maxNamed       = 16      // how many of the scripts that a script names are read

	saveAsUTF8     = "save it as UTF-8 without a byte order mark"
	saveAsBatch    = saveAsUTF8 + ` (in Notepad: File > Save as > Encoding "UTF-8")`
	saveWithMark   = `save it as UTF-8 with a byte order mark (in Notepad: File > Save as > Encoding "UTF-8 with BOM")`
	selectCodePage = "use only ASCII characters in it, or put the line chcp 65001 >nul before the first other character"
)

// FindMisreading returns nil unless the program at path, or a script that it names, is saved in an encoding that its
// interpreter cannot read. Check must have accepted the program.
func FindMisreading(path string) *Misreading {
	file, text := script(path)
	if own := ownMisreading(file, text); own != nil {
		return own
	}
	for _, s := range namedScripts(file, text) {
		if m := misreading(s.path, readScript(s.path), s.line); m != nil {
			m.Cause, m.Certain = fmt.Sprintf("%s names another script: %s", file, m.Cause), false // the line may never run
			return m
		}
	}
	return nil
}

// readScript returns the start of a regular file, or nothing.
func readScript(path string) []byte {
	if stat, err := os.Stat(path); err != nil || !stat.Mode().IsRegular() {
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	text, _ := io.ReadAll(io.LimitReader(file, maxScriptBytes)) // a part shows the encoding too
	return text
}

// misreading judges a script by its extension. command is the line that starts it, in lower case, or "".
func misreading(path string, text []byte, command string) *Misreading {
	switch extension := strings.ToLower(filepath.Ext(path)); {
	case extension == ".bat", extension == ".cmd":
		return misreadByCmd(path, text, readsUTF8())
	case extension == ".ps1":
		return misreadByPowerShell(path, text, readsUTF8() || strings.Contains(command, "pwsh"))
	case strings.Contains(command, "cscript"), strings.Contains(command, "wscript"): // both read UTF-16
		return nil
	case wideEncoding(text) != "":
		return certain(saveAsUTF8, "%s is saved as %s, which its interpreter cannot read", path, wideEncoding(text))
	case hasZeroInText(text):
		return notText(path, text, "its interpreter", saveAsUTF8)
	case extension == ".sh" && bytes.HasPrefix(text, []byte(utf8Mark)):
		return certain(saveAsUTF8, "%s is saved as UTF-8 with a byte order mark, which a shell takes for a part of the first command", path)
	}
	return nil
}

// misreadByCmd accepts no byte order mark. takesUTF8 means that the code page of the system is UTF-8.
func misreadByCmd(path string, text []byte, takesUTF8 bool) *Misreading {
	const marked = "%s is saved as UTF-8 with a byte order mark, so cmd cannot read its first line"
	switch wide := wideEncoding(text); {
	case wide != "":
		return certain(saveAsBatch, "%s is saved as %s, which cmd cannot read", path, wide)
	case hasMark(text) && !idleFirstLine().Match(text):
		return certain(saveAsBatch, marked, path)
	case hasZeroInText(text):
		return notText(path, text, "cmd", saveAsBatch)
	case hasMark(text):
		return doubtful(saveAsBatch, marked, path)
	case isBeyondASCII(text) && !takesUTF8 && !setsUTF8().Match(text):
		return doubtful(selectCodePage, "%s is saved as UTF-8, but cmd reads it in another encoding, and so misreads each character beyond ASCII", path)
	}
	return nil
}

var (
	setsUTF8 = lazy.Regexp(`(?i)\bchcp(\.com)?"?\s+65001\b`)
	// idleFirstLine matches a batch file that does its work without the line that a byte order mark spoils.
	idleFirstLine = lazy.Regexp(`(?i)^\x{feff}[ \t@]*((echo[ \t]+(on|off)|setlocal|cls|rem)?[ \t]*(\r|\n|$)|(rem|title)[ \t]|::)`)
	// skipsText matches what may keep cmd or PowerShell from running the text after it: a jump, a comment or a string.
	skipsText = lazy.Regexp(`(?i)\b(exit|goto)\b|<#|@['"]`)
)

// notText describes a script with a zero byte. That byte may begin data which the script carries along.
func notText(path string, text []byte, interpreter, save string) *Misreading {
	before, _, _ := bytes.Cut(text, []byte{0})
	line := bytes.Count(before, []byte("\n")) + 1
	m := certain("type the text from that line again, and "+save, "%s has a zero byte in line %d, which %s cannot read", path, line, interpreter)
	m.Certain = !skipsText().Match(before)
	return m
}

// misreadByPowerShell accepts each encoding that has its byte order mark. takesUTF8 means that UTF-8 needs no mark.
func misreadByPowerShell(path string, text []byte, takesUTF8 bool) *Misreading {
	switch wide := wideEncoding(text); {
	case wide == "UTF-16" && len(text) < maxScriptBytes && !decodes(text):
		return certain("type its last lines again, and "+saveWithMark, "%s begins in UTF-16 and continues in another encoding, which PowerShell cannot read", path)
	case wide == "" && hasZeroInText(text):
		return notText(path, text, "PowerShell", saveWithMark)
	case !hasMark(text) && isBeyondASCII(text) && !takesUTF8:
		return doubtful(saveWithMark, "%s is saved as UTF-8 without a byte order mark, so Windows PowerShell misreads each character beyond ASCII", path)
	}
	return nil
}

func certain(do, format string, values ...any) *Misreading {
	return &Misreading{Problem{fmt.Sprintf(format, values...), do}, true}
}

func doubtful(do, format string, values ...any) *Misreading {
	return &Misreading{Problem{fmt.Sprintf(format, values...), do}, false}
}

func decodes(text []byte) bool {
	_, err := durable.DecodeText(text)
	return err == nil
}

func hasMark(text []byte) bool {
	return startsWith(text, utf8Mark, "\xff\xfe", "\xfe\xff", "\x00\x00\xfe\xff")
}

func startsWith(text []byte, starts ...string) bool {
	for _, start := range starts {
		if bytes.HasPrefix(text, []byte(start)) {
			return true
		}
	}
	return false
}

// wideEncoding returns "UTF-16" or "UTF-32" for a text that has the byte order mark of that encoding, or else "".
func wideEncoding(text []byte) string {
	switch {
	case startsWith(text, "\xff\xfe\x00\x00", "\x00\x00\xfe\xff"):
		return "UTF-32"
	case startsWith(text, "\xff\xfe", "\xfe\xff"):
		return "UTF-16"
	}
	return ""
}

var spacedLetters = lazy.Regexp(`^([\t-~]\x00){3}`)

// hasZeroInText reports whether the first zero byte of a script is next to its first character, or between letters, as in
// the lines that Windows PowerShell appends for >>. Any other belongs to data, such as the archive of an installer.
func hasZeroInText(text []byte) bool {
	zero := bytes.IndexByte(text, 0)
	if zero < 2 {
		return zero >= 0
	}
	return spacedLetters().Match(text[zero-1:])
}

// isBeyondASCII reports whether a text is UTF-8, and has a character that takes several bytes.
func isBeyondASCII(text []byte) bool { return utf8.Valid(text) && utf8.RuneCount(text) < len(text) }

// namedScript is a script that another script names, usually as the argument of an interpreter.
type namedScript struct {
	path string
	line string // it is in lower case
}

var (
	// commandWord matches a word of a command, with or without quotes.
	commandWord     = lazy.Regexp(`"[^"]*"|'[^']*'|[^\s"';&|<>()]+`)
	comment         = lazy.Regexp(`(?i)^\s*@?(#[^!]|::|rem\s)`)
	scriptExtension = lazy.Regexp(`(?i)\.(bat|cmd|ps1|sh|py|[cm]?js|rb|php)$`)
	// ownFolder matches what cmd and PowerShell replace by the folder of the script.
	ownFolder = lazy.Regexp(`(?i)^(%~dp0|\$PSScriptRoot)`)
)

// namedScripts returns the scripts that the script at path names by a full path, or by its own folder. It leaves out
// the paths of other computers, so that a check makes no connection.
func namedScripts(path string, saved []byte) (found []namedScript) {
	text, _ := durable.DecodeText(saved) // a binary names nothing
	for line := range strings.Lines(text) {
		if comment().MatchString(line) {
			continue
		}
		for _, word := range commandWord().FindAllString(line, -1) {
			word = strings.Trim(word, `"'`)
			if folder := ownFolder().FindString(word); folder != "" {
				word = filepath.Join(filepath.Dir(path), word[len(folder):])
			}
			if scriptExtension().MatchString(word) && filepath.IsAbs(word) && len(filepath.VolumeName(word)) <= len("C:") {
				found = append(found, namedScript{word, strings.ToLower(line)})
			}
		}
	}
	return found[:min(len(found), maxNamed)]
}
