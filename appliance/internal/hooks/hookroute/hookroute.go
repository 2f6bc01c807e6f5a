// Package hookroute says which requests go to a hook: their methods, and their paths below its URL.
//
// It does not know which of these paths a hook accepts.
package hookroute

import (
	"net/http"
	"strings"
)

// Methods returns the methods of requests that are delivered to hooks.
func Methods() []string {
	return []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}
}

// PathBelow returns the part of a URL's path that follows /hooks/<id>, as the sender wrote it. It is
// "" for the URL of the hook itself. isHook reports whether an id belongs to the hook. found reports
// whether the URL has such an id.
func PathBelow(url string, isHook func(id string) bool) (path string, found bool) {
	rest, _, _ := strings.Cut(url, "?")
	for {
		start := strings.Index(rest, "/hooks/")
		if start < 0 {
			return "", false
		}
		rest = rest[start+len("/hooks"):] // the slash may begin another /hooks/
		id, _, _ := strings.Cut(rest[1:], "/")
		if isHook(id) {
			return rest[1+len(id):], true
		}
	}
}
