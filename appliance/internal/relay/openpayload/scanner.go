package openpayload

import (
	"cmp"
	"encoding/json/jsontext"

	"io"
	"unicode/utf8"
)

const (
	// ReadMemory is how many bytes ReadEnvelope needs, whatever the size of the envelope.
	ReadMemory = 8 << 10

	maxDepth = 64   // of objects and arrays
	maxKept  = 2048 // bytes of a name or a value that the scanner can return
)

// scanner checks JSON as it arrives (RFC 8259). The JSON libraries keep each string in memory, and one string is
// nearly all of an envelope. After an error, all methods return at once.
type scanner struct {
	in      io.Reader
	buffer  []byte
	unread  []byte // in buffer
	ended   bool
	err     error
	depth   int
	compact int64 // bytes so far, without white space between tokens
	keeping bool
	kept    []byte
}

var errSyntax = InvalidJSON.Errorf("the body is not JSON in UTF-8")

func (s *scanner) fail(err error) { s.err, s.unread = cmp.Or(s.err, err), nil }

// peek returns the bytes that have arrived: at least n, or fewer at the end.
func (s *scanner) peek(n int) []byte {
	if len(s.unread) < n {
		s.fill(n)
	}
	return s.unread
}

func (s *scanner) fill(n int) {
	for len(s.unread) < n && s.err == nil && !s.ended {
		left := copy(s.buffer, s.unread)
		read, err := s.in.Read(s.buffer[left:])
		s.unread, s.ended = s.buffer[:left+read], err == io.EOF
		if err != nil && !s.ended {
			s.fail(err)
		}
	}
}

// next returns the next byte, or 0 at the end.
func (s *scanner) next() byte {
	if b := s.peek(1); len(b) > 0 {
		return b[0]
	}
	return 0
}

// consume moves behind n bytes that peek has returned.
func (s *scanner) consume(n int) {
	if s.keeping {
		s.kept = append(s.kept, s.unread[:min(n, maxKept-len(s.kept))]...)
	}
	s.compact += int64(n)
	s.unread = s.unread[n:]
}

// at reports whether the next byte is one of set.
func (s *scanner) at(set string) bool {
	next := s.next()
	for i := range len(set) {
		if set[i] == next {
			return true
		}
	}
	return false
}

// accept consumes the next byte if it is one of set.
func (s *scanner) accept(set string) bool {
	ok := s.at(set)
	if ok {
		s.consume(1)
	}
	return ok
}

func (s *scanner) expect(set string) {
	if !s.accept(set) {
		s.fail(errSyntax)
	}
}

func (s *scanner) skipSpace() {
	for s.at(" \t\r\n") {
		s.unread = s.unread[1:]
	}
}

// end checks that nothing follows.
func (s *scanner) end() {
	s.skipSpace()
	if len(s.peek(1)) > 0 {
		s.fail(errSyntax)
	}
}

// value reads any value.
func (s *scanner) value() {
	switch s.next() {
	case '"':
		s.text()
	case '{':
		s.list("{", "}", func() { s.text(); s.colon(); s.value() })
	case '[':
		s.list("[", "]", s.value)
	case 't':
		s.word("true")
	case 'f':
		s.word("false")
	case 'n':
		s.word("null")
	default:
		s.number()
	}
}

// keep calls read, and returns the first maxKept bytes that it has read. They are valid until the next call.
func (s *scanner) keep(read func()) []byte {
	s.keeping, s.kept = true, s.kept[:0]
	read()
	s.keeping = false
	return s.kept
}

// object reads an object. It calls member to read the value of each member. Very long names are cut.
func (s *scanner) object(member func(name []byte)) {
	var name []byte
	s.list("{", "}", func() {
		name, _ = jsontext.AppendUnquote(name[:0], s.keep(func() { s.text() })) // text checks it
		s.colon()
		member(name)
	})
}

func (s *scanner) colon() {
	s.skipSpace()
	s.expect(":")
	s.skipSpace()
}

// list reads items with commas between them.
func (s *scanner) list(open, close string, item func()) {
	s.depth++
	if s.depth > maxDepth {
		s.fail(InvalidEnvelope.Errorf("the envelope has more than %d levels", maxDepth))
	}
	s.expect(open)
	s.skipSpace()
	for more := !s.at(close); more; more = s.accept(",") {
		s.skipSpace()
		item()
		s.skipSpace()
	}
	s.expect(close)
	s.depth--
}

func (s *scanner) word(letters string) {
	for i := range letters {
		s.expect(letters[i : i+1])
	}
}

const digits = "0123456789"

func (s *scanner) number() {
	s.accept("-")
	if !s.accept("0") {
		s.digits()
	}
	if s.accept(".") {
		s.digits()
	}
	if s.accept("eE") {
		s.accept("+-")
		s.digits()
	}
}

func (s *scanner) digits() {
	for s.expect(digits); s.accept(digits); {
	}
}

// text reads a string, and returns its length without the padding that base64 may have. An escape counts as one byte.
func (s *scanner) text() (length int64) {
	s.expect(`"`)
	var padding int64
	for s.err == nil && !s.accept(`"`) {
		if s.accept("=") {
			length, padding = length+1, min(padding+1, 2)
		} else {
			length, padding = length+int64(s.characters()), 0
		}
	}
	return length - padding
}

// characters reads some characters of a string, and returns their length.
func (s *scanner) characters() int {
	if s.accept(`\`) {
		s.escape()
		return 1
	}
	b, n := s.peek(utf8.UTFMax), 0
	for n < len(b) && b[n] >= ' ' && b[n] < utf8.RuneSelf && b[n] != '"' && b[n] != '\\' && b[n] != '=' {
		n++
	}
	if n == 0 {
		_, n = utf8.DecodeRune(b)
		if n < 2 { // the end, a control character, or not UTF-8
			s.fail(errSyntax)
			return 0
		}
	}
	s.consume(n)
	return n
}

func (s *scanner) escape() {
	if s.accept(`"\/bfnrt`) {
		return
	}
	s.expect("u")
	for range 4 {
		s.expect(digits + "abcdefABCDEF")
	}
}
