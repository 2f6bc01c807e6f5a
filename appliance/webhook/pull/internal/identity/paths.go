package identity

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/webhook"
)

var errPath = errors.New("its path has dot segments, escaped slashes or other parts that programs read in different ways")

// CleanPath decodes the path of a request and replaces repeated slashes with one. It refuses a path
// that some web server, framework or file system reads as another one: a sender who may call
// /webhook/ must not get out of it.
func CleanPath(escaped string) (path string, err error) {
	path, err = url.PathUnescape(escaped)
	if err != nil || strings.Count(path, "/") != strings.Count(escaped, "/") {
		return "", errPath
	}
	return JoinSegments(path)
}

// JoinSegments is CleanPath for a path that is decoded already.
func JoinSegments(path string) (string, error) {
	segments := strings.FieldsFunc(path, func(c rune) bool { return c == '/' })
	if !strings.HasPrefix(path, "/") || strings.ContainsFunc(path, isAmbiguous) || slices.ContainsFunc(segments, isDots) {
		return "", errPath
	}
	if len(segments) > 0 && strings.HasSuffix(path, "/") {
		segments = append(segments, "")
	}
	return "/" + strings.Join(segments, "/"), nil
}

// isAmbiguous reports whether a character has a meaning of its own in some program. Examples are
// the backslash (a slash in Windows), the semicolon (Java drops what follows it), the percent sign
// (some programs decode twice), and characters that look like a slash or a dot, which Windows
// converts to one.
func isAmbiguous(c rune) bool {
	return !unicode.In(c, unicode.L, unicode.M, unicode.Nd) && !strings.ContainsRune("/ -._~!$&'()*+,:=@", c)
}

// isDots reports whether some program reads a segment as "." or "..". Windows drops spaces and dots
// at the end of a name, some programs read a plus sign as a space, and others drop what is not ASCII.
func isDots(segment string) bool {
	ascii := strings.Map(func(c rune) rune {
		if c == ' ' || c == '+' || c > unicode.MaxASCII {
			return -1
		}
		return c
	}, segment)
	return ascii == "." || strings.Contains(ascii, "..")
}

// PathOf returns the clean path for a request to escaped, a path below a hook. The hook's own URL has the path "".
func PathOf(escaped string) (string, error) {
	if strings.Trim(escaped, "/") == "" {
		return "", nil
	}
	return CleanPath(escaped)
}

// WithQuery returns a path with the query of a request.
func WithQuery(path string, r webhook.Request) string {
	if query := r.Query(); query != "" {
		return path + "?" + query
	}
	return path
}
