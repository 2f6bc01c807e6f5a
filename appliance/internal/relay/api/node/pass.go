package node

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// callMemory is the memory that a call needs, in bytes: a buffer to copy the answer, the buffers of the connection to
// the node, and the headers.
const callMemory = 64 << 10

// passOn returns a handler that passes a call on to the same path of the node.
func (a *API) passOn(path string, p *patience) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if strings.Contains(strings.Join(r.Header.Values("Via"), ","), a.name) {
			return refuse(r, http.StatusLoopDetected, "the URL of the node leads back to this relay")
		}
		filled, ok := fill(path, r)
		if !ok {
			return refuse(r, http.StatusBadRequest, "the path has characters that no DID, CID or block has")
		}
		to, err := url.Parse(a.URL + filled)
		if err != nil {
			return err
		}
		ctx, release, err := a.slots.acquire(r.Context(), a.Limits(r))
		if err != nil {
			return err
		}
		defer release()
		if err := waitForMemory(r, callMemory); err != nil {
			return err
		}
		defer request.Of(r).Memory.Free(callMemory)
		if r.Method == http.MethodPost {
			p.left = 0 // its body can be read only once
		}
		return a.exchange(w, r.WithContext(ctx), to, p)
	}
}

// waitForMemory reserves bytes, which the caller must free.
func waitForMemory(r *http.Request, bytes int64) error {
	ctx, cancel := context.WithTimeout(r.Context(), turn)
	defer cancel()
	return request.Of(r).Memory.Wait(ctx, bytes, 0)
}

// refuse returns the response to a request without reading its body.
func refuse(r *http.Request, status int, message string) error {
	return &api.Error{Status: status, Message: message, Close: api.HasBody(r)}
}

// valuePattern matches DIDs, CIDs, and the names of registries and blocks. A value that matches
// cannot become a dot segment or contain a slash, however often a server decodes it: the only percent-encoded character
// is the colon, which a did:web has before its port.
var valuePattern = lazy.Regexp(`^[A-Za-z0-9:_-]([A-Za-z0-9.:_~-]|%3[Aa])*$`)

// fill returns path with the values that its named segments have in r. It reports false if one
// of them does not match valuePattern.
func fill(path string, r *http.Request) (filled string, ok bool) {
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		name, named := strings.CutPrefix(segment, ":")
		if !named {
			continue
		}
		value := r.PathValue(name)
		if !valuePattern().MatchString(value) {
			return "", false
		}
		segments[i] = url.PathEscape(value)
	}
	return strings.Join(segments, "/"), true
}
