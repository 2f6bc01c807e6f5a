package invitation

import (
	"mime"
	"net/http"
	"strconv"
	"strings"
)

// AcceptsPage reports whether a request names HTML in Accept, as a browser does.
func AcceptsPage(r *http.Request) bool { return weight(r, "text/html") > 0 }

// PrefersJSON reports whether a request names JSON in Accept, with more weight than HTML and no less than plain text.
func PrefersJSON(r *http.Request) bool {
	q := weight(r, "application/json")
	return q > weight(r, "text/html") && q >= weight(r, "text/plain")
}

// weight returns the q that Accept gives a media type, or 0. A wildcard does not count, because nearly every client sends one.
func weight(r *http.Request, mediaType string) float64 {
	for element := range strings.SplitSeq(strings.Join(r.Header.Values("Accept"), ","), ",") {
		named, parameters, _ := mime.ParseMediaType(element) // a damaged parameter leaves the type
		if named != mediaType {
			continue
		}
		if q, err := strconv.ParseFloat(parameters["q"], 64); err == nil {
			return q
		}
		return 1
	}
	return 0
}
