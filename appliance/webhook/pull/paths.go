package pull

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

var (
	errPath    = errors.New("its path has dot segments, escaped slashes or other parts that programs read in different ways")
	errOutside = errors.New("its path is not in paths= of the hook")
)

// cleanPath decodes the path of a request and replaces repeated slashes with one. It refuses a path
// that some web server, framework or file system reads as another one: a sender who may call
// /webhook/ must not get out of it.
func cleanPath(escaped string) (path string, err error) {
	path, err = url.PathUnescape(escaped)
	if err != nil || strings.Count(path, "/") != strings.Count(escaped, "/") {
		return "", errPath
	}
	return joinSegments(path)
}

// joinSegments is cleanPath for a path that is decoded already.
func joinSegments(path string) (string, error) {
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

// route returns the clean path for a request to escaped, a path below the hook, or an error if the
// hook does not accept it. The hook's own URL has the path "".
func (h Hook) route(escaped string) (path string, err error) {
	if strings.Trim(escaped, "/") != "" {
		if path, err = cleanPath(escaped); err != nil {
			return "", err
		}
	}
	if !h.accepts(path) {
		return "", errOutside
	}
	return path, nil
}

// Reaches reports whether a sender may call a path below the hook, as it is written in a URL.
func (h Hook) Reaches(escaped string) bool {
	_, err := h.route(escaped)
	return err == nil
}

// accepts reports whether senders may call a clean path. A hook without prefixes has only its own URL. If it has prefixes,
// its target is the root of a program, and the hook's own URL must match a prefix too, as "/".
func (h Hook) accepts(path string) bool {
	if len(h.Paths) == 0 {
		return path == ""
	}
	path = cmp.Or(path, "/")
	return slices.ContainsFunc(h.Paths, func(prefix string) bool {
		return path == prefix || strings.HasPrefix(path, strings.TrimSuffix(prefix, "/")+"/")
	})
}
