package pull

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
)

var errOutside = errors.New("its path is not in paths= of the hook")

// route returns the clean path for a request to escaped, a path below the hook, or an error if the
// hook does not accept it. The hook's own URL has the path "".
func (h Hook) route(escaped string) (path string, err error) {
	if path, err = identity.PathOf(escaped); err != nil {
		return "", err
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
