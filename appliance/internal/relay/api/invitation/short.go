package invitation

import (
	"net/http"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

// ShortPath stands before the name in a short link.
const ShortPath = "/to/"

// ShortLinks serves the form of an owner under that owner's name. No URL with the DID gets into a browser's history, so
// a new name ends the old link.
type ShortLinks struct {
	Form     Form
	BasePath string
	// Roots are the URLs of this relay to which a visitor may be led, without the base path.
	Roots []string
	// Owner returns the owner with a name, or "". It is not called if there are no roots.
	Owner func(name string) did.ID
}

// WithShortLinks passes requests for short links to links, and all others to calls, which has the routes of the tables. A
// short link is no route, because letter case does not count in it, and because the base path may be /to.
func WithShortLinks(basePath string, tables []api.Table, calls, links http.Handler) http.Handler {
	isCall := map[string]bool{}
	for _, table := range tables {
		for _, route := range table.Routes {
			isCall[strings.TrimSuffix(basePath+route.Path, "/")] = true
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if (r.Method == http.MethodGet || r.Method == http.MethodHead) && !isCall[r.URL.Path] {
			if _, ok := nameIn(r.URL.Path, basePath); ok {
				links.ServeHTTP(w, r)
				return
			}
		}
		calls.ServeHTTP(w, r)
	})
}

// nameIn returns the name in the path of a short link, in lower case and without the punctuation that a chat may have added.
func nameIn(path, basePath string) (name string, ok bool) {
	path = strings.TrimRightFunc(strings.ToLower(path), func(c rune) bool { return !unicode.In(c, unicode.Letter, unicode.Digit) })
	for _, base := range []string{"", strings.ToLower(basePath)} {
		rest, isShort := strings.CutPrefix(path+"/", base+ShortPath)
		if name, below, _ := strings.Cut(rest, "/"); isShort && below == "" {
			return name, true
		}
	}
	return "", false
}

// Serve answers a request for a short link. A name without a form at one of the roots gets the response for an unknown name.
func (s ShortLinks) Serve(w http.ResponseWriter, r *http.Request) error {
	if len(s.Roots) == 0 {
		return serveUnknown(w, r)
	}
	name, _ := nameIn(r.URL.Path, s.BasePath)
	owner := s.Owner(name)
	endpoints, _ := owner.FormEndpoints() // the visitor must not learn why there are none
	targets := Targets(s.Roots, endpoints)
	if len(targets) == 0 {
		return serveUnknown(w, r)
	}
	party, _ := owner.Party() // it has form endpoints
	o, why := s.Form.offerOf(r.Context(), party)
	if why != "" {
		return serveUnknown(w, r)
	}
	if !PrefersJSON(r) {
		// The script leaves any other origin for this link. A redirect from here would loop behind a proxy that replaces Host.
		o.ShortLink, o.Endpoints = targets[0].Root+s.BasePath+ShortPath+name, nil
		for _, t := range targets {
			o.Endpoints = append(o.Endpoints, t.Endpoint)
		}
	}
	w.Header().Add("Vary", "Accept")
	return serveForm(w, r, o)
}

// Target is an endpoint at or below one of the relay's roots.
type Target struct {
	Endpoint string // as the DID spells it, because the form compares it with its own URL
	Root     string
	Host     string
}

// Targets returns the endpoints that belong to one of the roots, in the order of the roots.
func Targets(roots, endpoints []string) (all []Target) {
	for _, root := range roots {
		own, _ := safehttp.ParseEndpoint(root) // the zero value matches nothing
		for _, endpoint := range endpoints {
			e, err := safehttp.ParseEndpoint(endpoint)
			sameOrigin := err == nil && e.Scheme == own.Scheme && e.Host == own.Host && e.Port == own.Port
			if sameOrigin && strings.HasPrefix(e.Path+"/", own.Path+"/") {
				all = append(all, Target{Endpoint: endpoint, Root: root, Host: own.Host})
			}
		}
	}
	return all
}
