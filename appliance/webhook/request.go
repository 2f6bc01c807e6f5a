// Package webhook encodes a webhook's request and its response as JSON, exact to the
// byte, because senders sign bytes.
//
// To receive webhooks, begin with [github.com/holdmail/holdmail/appliance/webhook/pull]. Its handler gets a [Request]
// and returns a [Response].
//
// The package does not parse or decompress a body. It does not know how requests are encrypted,
// stored or sent.
//
// The room webhook may import: no other room.
package webhook

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Request is one request to a webhook.
type Request struct {
	Method  string
	URL     string      // as the sender wrote it, with the raw query
	Headers [][2]string // pairs of name and value; JSON keeps their order
	Body    []byte
}

// AppendJSON appends the request to dst as JSON. Parse returns the same request:
//
//	{"method":"POST","url":"https://...","headers":[["Content-Type","text/plain"]],"body":{"text":"hi"}}
//
// The body is {"base64":"..."} if it is not valid UTF-8, or if quoting would more than
// double its length. Any other string that is not valid UTF-8 has that form too, such as
// a header in Latin-1.
func (r Request) AppendJSON(dst []byte) []byte {
	size, isText := bodySize(r.Body)
	dst = slices.Grow(dst, r.headSize()+size) // once, since growing twice holds two copies
	dst = appendText(append(dst, `{"method":`...), r.Method)
	dst = appendText(append(dst, `,"url":`...), r.URL)
	dst = appendHeaders(append(dst, `,"headers":`...), r.Headers)
	dst = appendBody(append(dst, `,"body":`...), r.Body, isText)
	return append(dst, '}')
}

func appendHeaders(dst []byte, headers [][2]string) []byte {
	dst = append(dst, '[')
	for i, h := range headers {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendText(append(dst, '['), h[0])
		dst = appendText(append(dst, ','), h[1])
		dst = append(dst, ']')
	}
	return append(dst, ']')
}

// appendText appends a JSON string, or base64 if s is not valid UTF-8.
func appendText(dst []byte, s string) []byte {
	if !utf8.ValidString(s) {
		return appendBase64(dst, []byte(s))
	}
	dst, _ = jsontext.AppendQuote(dst, s) // fails only for invalid UTF-8
	return dst
}

func appendBody(dst, body []byte, isText bool) []byte {
	if !isText {
		return appendBase64(dst, body)
	}
	dst, _ = jsontext.AppendQuote(append(dst, `{"text":`...), body) // fails only for invalid UTF-8
	return append(dst, '}')
}

func appendBase64(dst, b []byte) []byte {
	dst = base64.StdEncoding.AppendEncode(append(dst, `{"base64":"`...), b)
	return append(dst, `"}`...)
}

// Values returns the values of a header in their order. name must be in canonical form.
func (r Request) Values(name string) (values []string) {
	for _, h := range r.Headers {
		if h[0] == name {
			values = append(values, h[1])
		}
	}
	return values
}

// Query returns the raw query: the part of the URL after the first question mark.
func (r Request) Query() string {
	_, query, _ := strings.Cut(r.URL, "?")
	return query
}

// Equal reports whether both requests are the same to the byte.
func (r Request) Equal(other Request) bool {
	return r.Method == other.Method && r.URL == other.URL &&
		slices.Equal(r.Headers, other.Headers) && bytes.Equal(r.Body, other.Body)
}

// String returns the method and the size, which are safe to log.
func (r Request) String() string {
	return fmt.Sprintf("%s of %d bytes", r.Method, len(r.Body))
}
