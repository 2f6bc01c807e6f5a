// Package api has the HTTP conventions that all calls share: handlers that return errors,
// errors with a status, JSON, limits on request bodies, the router, CORS, and the request log.
//
// What the calls mean is defined in the packages below it, such as didcomm and hooks.
package api

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"
	"github.com/rs/cors"

	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/ratelimit"
)

// Handler answers a request, or returns an error that Handle answers.
type Handler func(w http.ResponseWriter, r *http.Request) error

// Free is the class of a call that is not charged to any budget.
const Free ratelimit.Class = "free"

// ChargedByHandler is the class of a call that its handler charges, because the handler
// must first find out to which budgets.
const ChargedByHandler ratelimit.Class = "self"

// Route is one call of an API. Its path has neither a base path nor a trailing slash. A
// segment ":name" matches any value, which Request.PathValue(name) returns decoded. "*name" at the
// end matches all segments that follow.
type Route struct {
	Method  string
	Path    string
	Class   ratelimit.Class // the budgets that the call is charged to; never empty
	Handler Handler
}

// Table holds the calls of one API, and the rules by which it answers their errors.
type Table struct {
	Routes []Route
	Rules  []Rule
	NoBase bool // the calls are at / only, not under the base path
}

// Charger returns a handler that charges each call of a class before it passes it to h.
type Charger func(class ratelimit.Class, h Handler) Handler

// Router returns a handler for the calls of the tables, at / and under base, which may be "". Unknown
// paths get 404 and unknown methods 405, and both are charged as reads. OPTIONS lists the methods.
func Router(base string, log *Log, charge Charger, tables ...Table) http.Handler {
	router := httprouter.New()
	router.RedirectTrailingSlash = false // a redirected POST loses its body with some clients
	router.RedirectFixedPath = false
	for _, t := range tables {
		prefixes := slices.Compact([]string{"", base})
		if t.NoBase {
			prefixes = prefixes[:1]
		}
		for _, route := range t.Routes {
			route.Handler = charge(route.Class, route.Handler)
			for _, prefix := range prefixes {
				path := prefix + route.Path
				if route.Path == "/" && prefix != "" {
					path = prefix // IgnoreTrailingSlash has removed the slash
				}
				router.Handle(route.Method, path, withPathValues(Handle(route, t.Rules, log)))
			}
		}
	}
	other := func(h Handler) http.Handler {
		return Handle(Route{Path: "other", Handler: charge(ratelimit.Read, h)}, nil, log)
	}
	router.NotFound = other(Refuse(http.StatusNotFound, verdict.NoSuchCall))
	router.MethodNotAllowed = other(Refuse(http.StatusMethodNotAllowed, "this call has another method"))
	router.GlobalOPTIONS = other(options)
	return router
}

// withPathValues copies the named segments of the path to the request.
func withPathValues(h http.Handler) httprouter.Handle {
	return func(w http.ResponseWriter, r *http.Request, segments httprouter.Params) {
		for _, s := range segments {
			r.SetPathValue(s.Key, s.Value)
		}
		h.ServeHTTP(w, r)
	}
}

// Refuse returns a handler that refuses every request without reading its body.
func Refuse(status int, message string) Handler {
	return func(_ http.ResponseWriter, r *http.Request) error {
		return &Error{Status: status, Message: message, Close: HasBody(r)}
	}
}

// options answers an OPTIONS request that is not a CORS preflight. The router has set Allow.
func options(w http.ResponseWriter, r *http.Request) error {
	if HasBody(r) {
		w.Header().Set("Connection", "close")
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// HasBody reports whether r was sent with a body.
func HasBody(r *http.Request) bool { return r.Body != nil && r.Body != http.NoBody }

// IgnoreTrailingSlash removes slashes from the end of the path before it calls next.
func IgnoreTrailingSlash(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if path := strings.TrimRight(r.URL.Path, "/"); path != r.URL.Path && path != "" {
			trimmed, u := *r, *r.URL
			u.Path, u.RawPath = path, ""
			trimmed.URL = &u
			r = &trimmed
		}
		next.ServeHTTP(w, r)
	})
}

// exposedHeaders are the headers that holdmail's own clients read, and that a browser would otherwise hide from a page.
const exposedHeaders = "Date, Holdmail-Receipt, Holdmail-Refused-By, Holdmail-Refused-With, Holdmail-Room, Holdmail-Upload-Limit, Retry-After, WWW-Authenticate"

// CORS lets web pages of every origin make all calls, also from the public Internet to a relay on a
// private network. It answers preflights. Refusals carry its headers too, so that pages can read
// them.
func CORS(next http.Handler) http.Handler {
	rules := cors.New(cors.Options{
		AllowedOrigins:      []string{"*"},
		AllowedMethods:      []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete},
		AllowedHeaders:      []string{"*"},
		AllowPrivateNetwork: true,
		MaxAge:              int((24 * time.Hour).Seconds()),
	})
	withRules := rules.Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The library sets no headers for a request without an Origin, although a cache may
		// give its answer to a page, nor for a method that is not allowed.
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Access-Control-Expose-Headers", exposedHeaders)
		withRules.ServeHTTP(w, r)
	})
}
