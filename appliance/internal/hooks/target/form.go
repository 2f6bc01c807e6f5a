package target

import (
	"bytes"
	"io"
	"mime"
	"mime/multipart"
	"strings"
)

// IsOverriddenBy reports whether a body is a form with a parameter that u sets itself. Many programs
// look for a parameter in the query and in the form at once. In Go's FormValue, PHP's $_REQUEST and
// Rack's params the form wins, so a sender could choose the name of the hook in ?hook={hook}. The
// body cannot be changed, since senders sign it.
func (u URL) IsOverriddenBy(body []byte, mediaTypes []string) bool {
	if len(u.names) == 0 || len(body) == 0 {
		return false
	}
	mediaType := strings.ToLower(strings.Join(mediaTypes, ","))
	switch {
	case strings.Contains(mediaType, "multipart/"): // Rack reads all kinds
		return partsHave(body, mediaTypes[0], u.names)
	case mediaType == "" || strings.Contains(mediaType, "urlencoded"): // Rack reads a body without a type as a form
		for parameter := range parameters(string(body)) {
			if words, _ := nameOf(parameter); belongsToAny(words, u.names) {
				return true
			}
		}
	}
	return false
}

// partsHave reports whether a multipart form has one of the parameters in names. It returns true for a malformed form,
// which programs may read in different ways.
func partsHave(body []byte, mediaType string, names []string) bool {
	_, params, err := mime.ParseMediaType(mediaType)
	if err != nil {
		return true
	}
	parts := multipart.NewReader(bytes.NewReader(body), params["boundary"])
	for {
		part, err := parts.NextRawPart()
		if err != nil {
			return err != io.EOF
		}
		for _, disposition := range part.Header["Content-Disposition"] {
			_, params, err := mime.ParseMediaType(disposition)
			if err != nil || belongsToAny(wordsOf(params["name"]), names) {
				return true
			}
		}
	}
}
