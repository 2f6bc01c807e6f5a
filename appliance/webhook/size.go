package webhook

import (
	"encoding/base64"
	"unicode/utf8"
)

// The JSON around the parts of a request.
const (
	requestForm = `{"method":,"url":,"headers":[],"body":}`
	headerForm  = `[,],`
	textForm    = `{"text":""}`
	base64Form  = `{"base64":""}`
)

// headSize returns how many bytes AppendJSON appends for everything except the body. It
// may return one too many.
func (r Request) headSize() int {
	size := len(requestForm) + textSize(r.Method) + textSize(r.URL)
	for _, h := range r.Headers {
		size += len(headerForm) + textSize(h[0]) + textSize(h[1])
	}
	return size
}

// bodySize returns how many bytes AppendJSON appends for the body, and whether it encodes
// the body as text.
func bodySize(body []byte) (size int, isText bool) {
	if utf8.Valid(body) {
		size = quotedSize(body)
		if size <= 2*len(body) {
			return len(textForm) + size, true
		}
	}
	return base64Size(len(body)), false
}

func textSize(s string) int {
	if !utf8.ValidString(s) {
		return base64Size(len(s))
	}
	return quotedSize(s) + len(`""`)
}

func base64Size(bytes int) int { return len(base64Form) + base64.StdEncoding.EncodedLen(bytes) }

// quotedSize returns the length of text inside the quotes of a JSON string.
func quotedSize[Text string | []byte](text Text) int {
	size := len(text)
	for i := range len(text) {
		size += int(escapeBytes[text[i]])
	}
	return size
}

// escapeBytes is what JSON adds to each byte of a string.
var escapeBytes = func() (added [256]uint8) {
	for c := range byte(' ') {
		added[c] = uint8(len(`\u0000`) - 1)
	}
	for _, c := range "\"\\\b\t\n\f\r" {
		added[c] = 1
	}
	return added
}()
