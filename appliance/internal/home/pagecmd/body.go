package pagecmd

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"net/url"
	"runtime"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// The browser gets a body in parts, so that no size and no shape of it can freeze the page.
const (
	partLines    = 1000
	partBytes    = 128 << 10 // after which a part gets no more lines
	maxLine      = 2000      // bytes; a longer line continues in the next one
	maxCondition = 8000      // bytes; a longer one would not fit into a command line of Windows
)

// format says how a body is shown.
type format string

const (
	asJSON  format = "JSON"
	asForm  format = "form"
	asText  format = "text"
	asBytes format = "bytes" // has no lines
)

// part is a run of the lines of a body.
type part struct {
	Format format `json:"format"`
	Lines  []line `json:"lines"`
	Next   int    `json:"next,omitempty"` // is the number of the line that follows, or 0 at the end
}

// line is a line of a body.
type line struct {
	Depth int    `json:"depth,omitempty"`
	Name  string `json:"name,omitempty"` // of a member or a parameter, with the sign that follows it
	Text  string `json:"text"`
	If    string `json:"if,omitempty"` // is the option that matches this field, for a shell
}

// partOf returns the part of a request's body that begins with the line from. The first line is 0.
func partOf(r webhook.Request, m mask, from int) part {
	w := &partWriter{mask: m, from: from}
	switch {
	case isJSON(r.Body):
		w.Format = asJSON
		w.document(r.Body, place{canFilter: true})
	case !utf8.Valid(r.Body) || bytes.IndexByte(r.Body, 0) >= 0:
		w.Format = asBytes
	case isForm(r):
		w.Format = asForm
		w.form(string(r.Body))
	default:
		w.Format = asText
		w.text(string(r.Body), line{})
	}
	return w.part
}

// newDecoder accepts the same JSON as the filters of pull.
func newDecoder(text []byte) *jsontext.Decoder {
	in := bytes.NewBuffer(bytes.TrimPrefix(text, []byte("\ufeff")))
	return jsontext.NewDecoder(in, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// isJSON reports whether text is one object or one list.
func isJSON(text []byte) bool {
	in := newDecoder(text)
	if !isNested(in.PeekKind()) {
		return false
	}
	if _, err := in.ReadValue(); err != nil {
		return false
	}
	_, err := in.ReadToken()
	return errors.Is(err, io.EOF)
}

func isNested(k jsontext.Kind) bool { return k == '{' || k == '[' }

// isForm also goes by the parameter payload, as the filters of pull do.
func isForm(r webhook.Request) bool {
	types := strings.ToLower(strings.Join(r.Values("Content-Type"), ""))
	return strings.HasPrefix(types, "application/x-www-form-urlencoded") && bytes.Contains(r.Body, []byte("=")) ||
		bytes.HasPrefix(r.Body, []byte("payload=")) || bytes.Contains(r.Body, []byte("&payload="))
}

// partWriter gets all lines of a body in their order, and keeps those of one part.
type partWriter struct {
	part
	mask  mask
	from  int // is the number of the part's first line
	count int // of the lines so far
	bytes int // of the lines in the part
}

// isFull reports whether a line has been left for the next part.
func (w *partWriter) isFull() bool { return w.Next > 0 }

// add adds a masked line, or several if it is long.
func (w *partWriter) add(l line) {
	if len(l.Name) > maxLine {
		l.Name, l.Text = "", l.Name+l.Text
	}
	for rest := l.Text; !w.isFull(); l = (line{Depth: l.Depth}) {
		l.Text, rest = cutAt(rest, maxLine)
		w.addShort(l)
		if rest == "" {
			return
		}
	}
}

func (w *partWriter) addShort(l line) {
	switch {
	case w.count < w.from:
	case len(w.Lines) == partLines || w.bytes >= partBytes:
		w.Next = w.count
	default:
		l.Name, l.Text = terminal.Text(l.Name), terminal.Text(l.Text)
		w.Lines = append(w.Lines, l)
		w.bytes += len(l.Name) + len(l.Text) + len(l.If)
	}
	w.count++
}

// cutAt cuts text between two characters, after at most n bytes.
func cutAt(text string, n int) (start, rest string) {
	if len(text) <= n {
		return text, ""
	}
	for lowest := n - utf8.UTFMax; n > lowest && !utf8.RuneStart(text[n]); {
		n--
	}
	return text[:n], text[n:]
}

// text adds the lines of a text. The first of them gets the name and the depth of first.
func (w *partWriter) text(text string, first line) {
	l := first
	for l.Text = range strings.SplitSeq(strings.TrimSuffix(w.mask.hide(text), "\n"), "\n") {
		l.Text = strings.TrimSuffix(l.Text, "\r")
		w.add(l)
		if w.isFull() {
			return
		}
		l.Name = ""
	}
}

// form adds the parameters of a form. Filters read only the first one that is named payload.
func (w *partWriter) form(body string) {
	hadPayload := false
	for parameter := range strings.SplitSeq(body, "&") {
		if w.isFull() {
			return
		}
		name, value, _ := strings.Cut(parameter, "=")
		label := w.mask.hide(unescape(name)) + " = "
		if decoded, err := url.QueryUnescape(value); err == nil && isJSON([]byte(decoded)) {
			w.document([]byte(decoded), place{label: label, canFilter: name == "payload" && !hadPayload})
		} else {
			w.text(unescape(value), line{Name: label})
		}
		hadPayload = hadPayload || name == "payload"
	}
}

// unescape returns a name or a value of a form as it was written if it is malformed.
func unescape(text string) string {
	if decoded, err := url.QueryUnescape(text); err == nil {
		return decoded
	}
	return text
}

// place is where a value is in a JSON document.
type place struct {
	label     string // stands before the value
	path      []string
	pathBytes int
	canFilter bool // a condition can name the path, and shows no secret by that
}

// inner returns the place of a member or an element.
func (p place) inner(name, label string) place {
	p.label, p.path, p.pathBytes = label, append(p.path, name), p.pathBytes+len(name)+1
	return p
}

// document adds the lines of a text for which isJSON is true. Names and values stay as they were written.
func (w *partWriter) document(text []byte, at place) { w.value(newDecoder(text), at) }

// value reads a value to its end. The decoder cannot fail, because the document is valid.
func (w *partWriter) value(in *jsontext.Decoder, at place) {
	switch {
	case w.isFull():
		_, _ = in.ReadValue()
	case isNested(in.PeekKind()):
		w.nested(in, at)
	default:
		value, shown, isMasked := w.plain(in)
		l := line{Depth: len(at.path), Name: at.label, Text: shown + comma(in)}
		if at.canFilter && !isMasked && w.count >= w.from && at.pathBytes+len(value) <= maxCondition {
			l.If = option(at.path, value)
		}
		w.add(l)
	}
}

// plain reads a name, or a value that is not nested. It returns what that means, and how it is shown.
func (w *partWriter) plain(in *jsontext.Decoder) (value, shown string, isMasked bool) {
	written, _ := in.ReadValue()
	value, shown = string(written), string(written)
	if written.Kind() == '"' {
		decoded, _ := jsontext.AppendUnquote(nil, written) // replaces what is not UTF-8
		value = string(decoded)
	}
	masked := w.mask.hide(value)
	if masked == value {
		return value, shown, false
	}
	quoted, _ := jsontext.AppendQuote(nil, masked) // fails only for what is not UTF-8
	return value, string(quoted), true
}

// nested reads an object or a list.
func (w *partWriter) nested(in *jsontext.Decoder, at place) {
	opening, _ := in.ReadToken()
	isObject := opening.Kind() == '{'
	l := line{Depth: len(at.path), Name: at.label, Text: opening.String()}
	if !isEnd(in) {
		w.add(l)
		l.Name, l.Text = "", ""
	}
	if isObject {
		w.members(in, at)
	}
	for i := 0; !isEnd(in); i++ {
		w.value(in, at.inner(strconv.Itoa(i), ""))
	}
	closing, _ := in.ReadToken()
	l.Text += closing.String()
	l.Text += comma(in)
	w.add(l)
}

// members reads the members of an object. Of two with one name only the last offers conditions, since filters read that one.
func (w *partWriter) members(in *jsontext.Decoder, at place) {
	inPart := map[string][2]int{} // has the first line of a member in w.Lines, and the line after its last
	for !isEnd(in) {
		name, shown, isMasked := w.plain(in)
		for i := inPart[name][0]; i < inPart[name][1]; i++ {
			w.Lines[i].If = ""
		}
		delete(inPart, name)
		member, first := at.inner(name, shown+": "), len(w.Lines)
		member.canFilter = member.canFilter && !isMasked
		w.value(in, member)
		if len(w.Lines) > first {
			inPart[name] = [2]int{first, len(w.Lines)}
		}
	}
}

// isEnd reports whether no value follows in the object, list or document that is being read.
func isEnd(in *jsontext.Decoder) bool {
	next := in.PeekKind()
	return next == '}' || next == ']' || next == jsontext.KindInvalid
}

func comma(in *jsontext.Decoder) string {
	if isEnd(in) {
		return ""
	}
	return ","
}

// option returns the --if that matches a field, for the shell of this system. It is "" if no condition can name the field.
func option(path []string, value string) string {
	condition := eventfilter.Condition{Path: path, Values: []string{value}}.String()
	if runtime.GOOS == "windows" { // Windows PowerShell drops the double quotes in the arguments of a program
		condition = strings.ReplaceAll(condition, `"`, `\u0022`)
	}
	switch {
	case new(pull.Hook).Set("if", condition) != nil:
		return ""
	case strings.HasPrefix(condition, "-"): // as a word of its own, it would be read as a flag
		return terminal.ShellWord("--if=" + condition)
	}
	return "--if " + terminal.ShellWord(condition)
}
