package eventfilter

import (
	"bytes"
	"encoding/json/jsontext"
	"net/url"
	"strconv"
)

// Document is the JSON of an event. It has no fields if the request has no valid JSON.
type Document []byte

// DocumentOf returns a body that is JSON, or else the parameter payload of a body that is a form. It goes by the content,
// because no signature covers the Content-Type.
func DocumentOf(body []byte) Document {
	text := bytes.TrimLeft(bytes.TrimPrefix(body, []byte("\ufeff")), " \t\r\n")
	if len(text) == 0 || text[0] == '{' || text[0] == '[' {
		return text
	}
	for parameter := range bytes.SplitSeq(body, []byte("&")) {
		if value, found := bytes.CutPrefix(parameter, []byte("payload=")); found {
			payload, _ := url.QueryUnescape(string(value)) // a malformed one is empty
			return Document(payload)
		}
	}
	return nil
}

// Kind says what a document has at a place. Of several places, the greatest counts.
type Kind int

const (
	Missing  Kind = iota
	Nested        // an object or a list
	Plain         // a string, a number, true, false or null
	matching      // a plain value that a search wants
)

// anyName in a path stands for each member and element. No name equals it, because it is not UTF-8.
const anyName = "\xff"

// found is what a document has at a path.
type found struct {
	value string
	kind  Kind
}

// Find returns what is at a path. A string is decoded, and other plain values are as they were written. Of two members
// with one name the last counts, as in most programs.
func (d Document) Find(path []string) (value string, kind Kind) {
	f := d.search(path, func(string) bool { return false })
	return f.value, f.kind
}

// IsEmptyAbove reports whether a path leads through null, or beyond the end of a list. Other documents of the same form may
// then have its field.
func (d Document) IsEmptyAbove(path []string) bool {
	for i := len(path) - 1; i > 0; i-- {
		if value, kind := d.Find(path[:i]); kind != Missing {
			_, err := strconv.Atoi(path[i])
			return value == "null" || kind == Nested && err == nil
		}
	}
	return false
}

// search is like Find for a path that may have anyName. It reads the document once, and prefers a value that is wanted.
func (d Document) search(path []string, wanted func(string) bool) found {
	in := jsontext.NewDecoder(bytes.NewBuffer(d), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	f, err := find(in, path, wanted)
	if err != nil {
		return found{}
	}
	return f
}

// find reads the next value to its end, and returns what is at a path within it.
func find(in *jsontext.Decoder, path []string, wanted func(string) bool) (f found, err error) {
	opening := in.PeekKind()
	isNested := opening == '{' || opening == '['
	switch {
	case len(path) == 0 && isNested:
		return found{kind: Nested}, in.SkipValue()
	case len(path) == 0:
		token, err := in.ReadToken()
		f = found{token.String(), Plain}
		if wanted(f.value) {
			f.kind = matching
		}
		return f, err
	case !isNested:
		return f, in.SkipValue()
	}
	_, err = in.ReadToken()
	for index := 0; err == nil && in.PeekKind() != '}' && in.PeekKind() != ']'; index++ {
		name := strconv.Itoa(index)
		if opening == '{' {
			token, err := in.ReadToken()
			if err != nil {
				return f, err
			}
			name = token.String()
		}
		switch path[0] {
		case anyName:
			var next found
			next, err = find(in, path[1:], wanted)
			if next.kind > f.kind {
				f = next
			}
		case name:
			f, err = find(in, path[1:], wanted)
		default:
			_, err = in.ReadValue()
		}
	}
	if err == nil {
		_, err = in.ReadToken()
	}
	return f, err
}
