package webhook

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"
)

// ErrNotRequest is wrapped by Parse's errors.
var ErrNotRequest = errors.New("not a valid request")

// Parse decodes a request that AppendJSON encoded. Anyone with the public key can seal a
// delivery, so Parse refuses a request that no HTTP client could send: its method, URL and
// headers contain only what HTTP allows.
func Parse(plaintext []byte) (Request, error) {
	var w wire
	if err := unmarshal(plaintext, &w); err != nil {
		return Request{}, fmt.Errorf("%w: %w", ErrNotRequest, err)
	}
	r := Request{Method: string(w.Method), URL: string(w.URL), Headers: w.Headers, Body: w.Body}
	return r, r.check()
}

// unmarshal accepts what encoding/json does, and reads b only once.
func unmarshal[T any](b []byte, value *T) error {
	return json.Unmarshal(b, value, jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))
}

// wire is the JSON form of a request.
type wire struct {
	Method  text  `json:"method"`
	URL     text  `json:"url"`
	Headers pairs `json:"headers"`
	Body    body  `json:"body"`
}

// text is decoded from a JSON string or from {"base64":"..."}.
type text []byte

func (t *text) UnmarshalJSON(b []byte) error {
	if len(b) > 0 && b[0] == '{' {
		return (*body)(t).UnmarshalJSON(b)
	}
	var s *string
	if err := unmarshal(b, &s); err != nil {
		return err
	}
	if s == nil {
		return errors.New("want text, and not null")
	}
	*t = []byte(*s)
	return nil
}

var errBody = errors.New(`want either {"text":"..."} or {"base64":"..."}`)

// body is decoded from {"text":"..."} or from {"base64":"..."}.
type body []byte

// UnmarshalJSON is for encoding/json.
func (t *body) UnmarshalJSON(b []byte) error {
	if unmarshal(b, t) != nil {
		return errBody
	}
	return nil
}

func (t *body) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	var form struct {
		Text   *unquoted `json:"text"`
		Base64 []byte    `json:"base64"`
	}
	switch {
	case json.UnmarshalDecode(in, &form) != nil, (form.Text == nil) == (form.Base64 == nil):
		return errBody
	case form.Text != nil:
		*t = body(*form.Text)
	default:
		*t = form.Base64
	}
	return nil
}

// unquoted is decoded from a JSON string, without the copy that a Go string would need.
type unquoted []byte

func (u *unquoted) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	quoted, err := in.ReadValue()
	if err != nil || quoted.Kind() != '"' {
		return errBody
	}
	*u, _ = jsontext.AppendUnquote(make([]byte, 0, len(quoted)), quoted) // it replaces invalid UTF-8, as encoding/json does
	return nil
}

// check returns an error if a request line cannot hold the method or the URL (RFC 9112 §3).
func (r Request) check() error {
	if !isToken(r.Method) {
		return fmt.Errorf("%w: malformed method", ErrNotRequest)
	}
	if r.URL == "" || strings.ContainsFunc(r.URL, func(c rune) bool { return c <= ' ' || c == 0x7f }) {
		return fmt.Errorf("%w: malformed URL", ErrNotRequest)
	}
	return nil
}
