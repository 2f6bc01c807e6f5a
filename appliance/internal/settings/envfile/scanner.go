package envfile

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"
)

// statement is a part of a settings file: an assignment, a comment, or a line that is neither. It has several lines if
// a quote or a backslash continues a value.
type statement struct {
	line        int
	name, value string
	assigns     bool // it has a =
	unclosed    bool // its value has a quote that does not end

	// These are offsets in the text. A comment is between valueEnd and end, which is before the line end.
	start, valueEnd, end int
}

// dialect is a way to read a settings file.
type dialect int

const (
	typed      dialect = iota // systemd's syntax plus export, comments after a value, and the blanks of Unicode
	newSystemd                // systemd 254 and later
	oldSystemd                // an earlier systemd, which continues a comment after a backslash
)

// scanner splits a settings file by the rules of systemd's EnvironmentFile.
type scanner struct {
	text    string
	dialect dialect
	literal bool // the dialect is one of systemd
	at      int
	parts   []byte // the value so far
}

func scan(text string, d dialect) iter.Seq[statement] {
	return func(yield func(statement) bool) {
		s := scanner{text: text, dialect: d, literal: d != typed}
		for line := 1; s.at < len(text); s.at++ {
			next := statement{line: line, start: s.at}
			s.statement(&next)
			next.end = s.at
			if !yield(next) {
				return
			}
			line += 1 + strings.Count(text[next.start:next.end], "\n")
		}
	}
}

// statement reads up to the end of a line.
func (s *scanner) statement(st *statement) {
	s.skipBlanks()
	st.valueEnd = st.start
	line := s.restOfLine()
	if strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";") {
		s.comment()
		return
	}
	name, _, assigns := strings.Cut(line, "=")
	s.at += len(name)
	st.name, st.assigns = strings.TrimRightFunc(name, s.isBlank), assigns
	if rest, ok := strings.CutPrefix(st.name, "export"); ok && !s.literal && strings.IndexFunc(rest, s.isBlank) == 0 {
		st.name = strings.TrimLeftFunc(rest, s.isBlank)
	}
	st.name = systemName(st.name)
	if assigns {
		s.at++
		s.value(st)
		st.value, s.parts = string(s.parts), s.parts[:0]
	}
}

func (s *scanner) comment() {
	for ; s.at < len(s.text) && !s.isLineEnd(rune(s.text[s.at])); s.at++ {
		if s.dialect == oldSystemd && s.text[s.at] == '\\' && s.at+1 < len(s.text) {
			s.at++
		}
	}
}

// value reads quoted parts, and then a part in which quotes are ordinary characters.
func (s *scanner) value(st *statement) {
	for {
		st.valueEnd = s.at
		afterBlank := s.skipBlanks()
		if rest := s.text[s.at:]; !strings.HasPrefix(rest, `"`) && !strings.HasPrefix(rest, "'") {
			s.unquoted(st, afterBlank)
			return
		}
		s.quoted(st)
	}
}

// quoted reads a part in quotes. systemd reads one that does not end up to the end of the file.
func (s *scanner) quoted(st *statement) {
	quote, start := s.text[s.at], s.at+1
	var part []byte
	for s.at = start; s.at < len(s.text); s.at++ {
		switch c := s.text[s.at]; {
		case c == quote:
			s.at++
			s.parts = append(s.parts, part...)
			return
		case c != '\\' || quote == '\'' || !backslashEscapes:
			part = append(part, c)
		case s.at+1 < len(s.text):
			s.at++
			c = s.text[s.at]
			if strings.IndexByte("\"\\`$", c) >= 0 {
				part = append(part, c)
			} else if c != '\n' {
				part = append(part, '\\', c)
			}
		}
	}
	st.unclosed = true
	if !s.literal {
		s.at = start
		line := s.restOfLine()
		s.at += len(line)
		part = []byte(strings.TrimFunc(line, s.isBlank))
	}
	s.parts = append(s.parts, part...)
}

// unquoted reads up to the end of the line or a comment, and leaves out the blanks before that.
func (s *scanner) unquoted(st *statement, afterBlank bool) {
	var part []byte
	kept := 0
	for s.at < len(s.text) && !s.isLineEnd(rune(s.text[s.at])) {
		r, size := utf8.DecodeRuneInString(s.text[s.at:])
		if r == '#' && afterBlank && !s.literal {
			s.at += len(s.restOfLine())
			break
		}
		if r != '\\' || !backslashEscapes {
			part = append(part, s.text[s.at:s.at+size]...)
		} else if s.at+1 < len(s.text) {
			size++
			if c := s.text[s.at+1]; !s.isLineEnd(rune(c)) {
				part = append(part, c)
			}
		}
		s.at += size
		afterBlank = s.isBlank(r)
		if !afterBlank {
			kept, st.valueEnd = len(part), s.at
		}
	}
	s.parts = append(s.parts, part[:kept]...)
}

func (s *scanner) skipBlanks() (skipped bool) {
	rest := s.text[s.at:]
	blanks := len(rest) - len(strings.TrimLeftFunc(rest, s.isBlank))
	s.at += blanks
	return blanks > 0
}

func (s *scanner) restOfLine() string {
	rest := s.text[s.at:]
	if end := strings.IndexFunc(rest, s.isLineEnd); end >= 0 {
		return rest[:end]
	}
	return rest
}

func (s *scanner) isLineEnd(r rune) bool { return r == '\n' || r == '\r' }

// isBlank also accepts what text from a web page brings along: spaces that do not break, or have no width.
func (s *scanner) isBlank(r rune) bool {
	return r == ' ' || r == '\t' || !s.literal && !s.isLineEnd(r) && (unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff')
}
