package hooks

import (
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/storage"
)

// hook returns the hook that a request was sent to, and the home computer that has registered it, or nil. It
// ignores an id with escaped characters, since the home computer would compute another hash from the URL.
//
// The formats have different hashes, so computers with different formats can both register one id. The first gets it.
func (a *API) hook(r *http.Request) (*computer, storage.Hook, error) {
	id := r.PathValue("id")
	below, found := webhook.PathBelow(target(r), func(sent string) bool { return sent == id })
	if !found {
		return nil, storage.Hook{}, nil
	}
	for _, c := range a.computers {
		hook, ok := c.format.hook(r.Method, id, below)
		if !ok {
			continue
		}
		if registered, err := c.Queue.Registered(r.Context(), hook); registered || err != nil {
			return c, hook, err
		}
	}
	return nil, storage.Hook{}, nil
}

// target returns path and query of a request as the sender wrote them.
func target(r *http.Request) string {
	if strings.HasPrefix(r.RequestURI, "/") {
		return r.RequestURI
	}
	_, rest, _ := strings.Cut(r.RequestURI, "://") // the absolute form (RFC 9112 §3.2.2)
	if start := strings.IndexByte(rest, '/'); start >= 0 {
		return rest[start:]
	}
	return "/"
}
