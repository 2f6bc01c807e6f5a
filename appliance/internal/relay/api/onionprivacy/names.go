package onionprivacy

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

// Hidden returns a handler that tells each client that the relay has a name which it does not show here.
func Hidden(calls http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(posting.NameHeader, posting.NameIsHidden)
		calls.ServeHTTP(w, r)
	})
}

// Renaming returns tables that show stored policies and DID documents with other names of the relay. shown maps each
// DID and base URL that the clients must not learn to the one that they get. Both must mean this relay, because a client may
// store what it has read.
func Renaming(tables []api.Table, shown map[string]string) []api.Table {
	var pairs []string
	for hidden, other := range shown {
		for _, end := range []string{`"`, "/", "#"} { // another host may begin like this one
			pairs = append(pairs, hidden+end, other+end)
		}
	}
	names := strings.NewReplacer(pairs...)
	return withRoutes(tables, func(route api.Route) api.Route {
		isBelow := func(prefix string) bool { return strings.HasPrefix(route.Path, prefix) }
		if slices.ContainsFunc([]string{"/delivery-policies/", "/delivery-resolution/", "/resolve/"}, isBelow) {
			route.Handler = replacing(names, route.Handler)
		}
		return route
	})
}

// replacing returns a handler that replaces names in the answers of h.
func replacing(names *strings.Replacer, h api.Handler) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		held := &heldAnswer{ResponseWriter: w, status: http.StatusOK}
		if err := h(held, r); err != nil {
			return err
		}
		body := names.Replace(held.body.String())
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		w.WriteHeader(held.status)
		_, err := io.WriteString(w, body)
		return err
	}
}

// heldAnswer keeps the status and the body of an answer, instead of sending them.
type heldAnswer struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

func (a *heldAnswer) WriteHeader(status int)      { a.status = status }
func (a *heldAnswer) Write(p []byte) (int, error) { return a.body.Write(p) }
