package api

import (
	"bytes"
	"encoding/json/jsontext"
	"io"
	"net/http"
	"strconv"
)

// errNotObject is the response to a body that is not a JSON object.
var errNotObject = &Error{Status: http.StatusBadRequest, Message: "body is not a JSON object"}

// Object parses a JSON object and calls member for each member in order, including
// duplicates. The name is unescaped. The value is a part of body and not decoded. If body
// is not a JSON object, Object returns an *Error with status 400, possibly after some
// calls of member.
func Object(body []byte, member func(name string, value jsontext.Value)) error {
	in := jsontext.NewDecoder(bytes.NewBuffer(body),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if in.PeekKind() != jsontext.KindBeginObject {
		return errNotObject
	}
	if _, err := in.ReadToken(); err != nil {
		return errNotObject
	}
	for in.PeekKind() != jsontext.KindEndObject {
		name, err := in.ReadToken()
		if err != nil {
			return errNotObject
		}
		nameText := name.String() // the next read invalidates name
		value, err := in.ReadValue()
		if err != nil {
			return errNotObject
		}
		member(nameText, value)
	}
	if _, err := in.ReadToken(); err != nil {
		return errNotObject
	}
	if _, err := in.ReadToken(); err != io.EOF {
		return errNotObject
	}
	return nil
}

// String returns the text of a JSON string, and false for any other value. It replaces
// lone surrogates by U+FFFD.
func String(value jsontext.Value) (string, bool) {
	if value.Kind() != jsontext.KindString {
		return "", false
	}
	text, _ := jsontext.AppendUnquote(nil, value) // the only error is a lone surrogate
	return string(text), true
}

// Int returns the value of a JSON number that has neither fraction nor exponent, and
// false for any other value.
func Int(value jsontext.Value) (int, bool) {
	if value.Kind() != jsontext.KindNumber {
		return 0, false
	}
	n, err := strconv.Atoi(string(value))
	return n, err == nil
}

// Bool returns the value of a JSON true or false. For any other value, ok is false.
func Bool(value jsontext.Value) (b, ok bool) {
	b = value.Kind() == jsontext.KindTrue
	return b, b || value.Kind() == jsontext.KindFalse
}

// Items calls each for every item in a JSON array. The item is not decoded, and valid only
// until each returns. For any other value Items returns false, possibly after some calls.
func Items(value jsontext.Value, each func(jsontext.Value)) bool {
	if value.Kind() != jsontext.KindBeginArray {
		return false
	}
	in := jsontext.NewDecoder(bytes.NewBuffer(value),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	_, _ = in.ReadToken() // the opening bracket
	for in.PeekKind() != jsontext.KindEndArray {
		item, err := in.ReadValue()
		if err != nil {
			return false
		}
		each(item)
	}
	return true
}

// Strings calls each for the text of every item in a JSON array of strings. For any other
// value it returns false, possibly after some calls.
func Strings(value jsontext.Value, each func(string)) bool {
	if value.Kind() != jsontext.KindBeginArray {
		return false
	}
	in := jsontext.NewDecoder(bytes.NewBuffer(value), jsontext.AllowInvalidUTF8(true))
	_, _ = in.ReadToken() // the opening bracket
	for in.PeekKind() == jsontext.KindString {
		item, err := in.ReadToken()
		if err != nil {
			return false
		}
		each(item.String())
	}
	return in.PeekKind() == jsontext.KindEndArray
}
