package eventfilter

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"slices"
)

var errNoObject = errors.New("want a JSON object")

// With returns a copy of an object that has a string at a path of names. All other bytes stay as they are.
func (d Document) With(path []string, value string) (Document, error) {
	if len(path) == 0 {
		return jsontext.AppendQuote(nil, value)
	}
	start, end, members, err := d.member(path[0])
	if err != nil {
		return nil, errNoObject
	}
	if start < end {
		inner, err := d[start:end].With(path[1:], value)
		return slices.Concat(d[:start], inner, d[end:]), err
	}
	name, errName := jsontext.AppendQuote(nil, path[0])
	inner, errInner := Document("{}").With(path[1:], value)
	if members > 0 {
		inner = append(inner, ',')
	}
	first := bytes.IndexByte(d, '{') + 1
	return slices.Concat(d[:first], name, Document(":"), inner, d[first:]), errors.Join(errName, errInner)
}

// member returns where the last value with a name begins and ends in an object, or zeros, and counts all members.
func (d Document) member(name string) (start, end, members int, err error) {
	in := jsontext.NewDecoder(bytes.NewBuffer(d), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if opening, err := in.ReadToken(); err != nil || opening.Kind() != '{' {
		return 0, 0, 0, errNoObject
	}
	for ; in.PeekKind() != '}'; members++ {
		token, err := in.ReadToken()
		if err != nil {
			return 0, 0, 0, err
		}
		isMeant := token.String() == name
		value, err := in.ReadValue()
		if err != nil {
			return 0, 0, 0, err
		}
		if isMeant {
			end = int(in.InputOffset())
			start = end - len(value)
		}
	}
	return start, end, members, nil
}
