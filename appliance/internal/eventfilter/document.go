package eventfilter

import (
	"bytes"
	"net/url"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"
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

// Kind says what a document has at a place.
type Kind int

const (
	Missing Kind = iota
	Plain        // a string, a number, true, false or null
	Nested       // an object or a list
)

// Find returns what is at a path. A string is decoded, and other plain values are as they were written. Of two members
// with one name the last counts, as in most programs.
func (d Document) Find(path []string) (value string, kind Kind) {
	in := jsontext.NewDecoder(bytes.NewBuffer(d), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	value, kind, err := find(in, path)
	if err != nil {
		return "", Missing
	}
	return value, kind
}

// find reads the next value to its end, and returns what is at a path within it.
func find(in *jsontext.Decoder, path []string) (value string, kind Kind, err error) {
	opening := in.PeekKind()
	isNested := opening == '{' || opening == '['
	switch {
	case len(path) == 0 && isNested:
		return "", Nested, in.SkipValue()
	case len(path) == 0:
		token, err := in.ReadToken()
		return token.String(), Plain, err
	case !isNested:
		return "", Missing, in.SkipValue()
	}
	_, err = in.ReadToken()
	for index := 0; err == nil && in.PeekKind() != '}' && in.PeekKind() != ']'; index++ {
		name := strconv.Itoa(index)
		if opening == '{' {
			token, err := in.ReadToken()
			if err != nil {
				return "", Missing, err
			}
			name = token.String()
		}
		if name == path[0] {
			value, kind, err = find(in, path[1:])
		} else {
			_, err = in.ReadValue()
		}
	}
	if err == nil {
		_, err = in.ReadToken()
	}
	return value, kind, err
}
