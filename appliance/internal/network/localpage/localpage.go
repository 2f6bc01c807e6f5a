// Package localpage serves a page to its owner's browser on this machine, and gives all of holdmail's pages one look.
//
// Every user of the machine can connect to a port on loopback, and so can web pages in a browser here. Therefore each
// call of a page needs the secret of a session, and a link starts a session once. The document itself is the same for
// all, so everyone may load it. Its script sends the secret in a header. A cookie would go to every program that listens
// on another port of this machine, and a browser would add it to the requests of other pages.
//
// The package does not know what a page shows, nor where it listens.
package localpage

import (
	_ "embed" // for the shared script
	"encoding/json"
	"net"
	"net/http"
	"net/netip"
	"strings"
)

//go:embed shared.js
var sharedScript string

// Page is a document with its links and sessions. It is safe for concurrent use.
type Page struct {
	own      string // the document without the shared parts
	command  string
	links    secrets
	sessions secrets

	seenLinks secrets                  // are those of LinkFor
	isOwner   func(*http.Request) bool // is nil before LinkFor
}

// New returns the page for a document with one style element and one script element. These are served with shared.css
// and shared.js at their start, and with AttachingScript in place of {{attaching}}. command is what the owner runs for a new link.
func New(document, command string) *Page {
	return &Page{
		own: document, command: command,
		links: secrets{life: linkLife}, seenLinks: secrets{life: linkLife}, sessions: secrets{life: sessionLife},
	}
}

// Link returns a URL that opens the page at a host once, within ten minutes.
func (p *Page) Link(host string) string { return link(host, p.links.add()) }

// LinkFor is like Link for a link that other users may see. Only a request for which isOwner is true can spend it.
// LinkFor must be called before the page is served.
func (p *Page) LinkFor(host string, isOwner func(*http.Request) bool) string {
	p.isOwner = isOwner
	return link(host, p.seenLinks.add())
}

// link puts the secret after the #. Browsers do not send that part, so no log of a server or a proxy contains it.
func link(host, secret string) string { return "http://" + host + "/#" + secret }

// Handler returns what answers the browser. The keys of calls are patterns of http.ServeMux. Only the requests of a
// session reach them.
func (p *Page) Handler(calls map[string]http.HandlerFunc) http.Handler {
	document := strings.Replace(Styled(p.own), "<script>\n", "<script>\n"+sharedScript, 1)
	document = strings.Replace(document, "{{attaching}}", AttachingScript(), 1)
	all := http.NewServeMux()
	all.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = w.Write([]byte(document)) // fails if the browser has gone
	})
	all.HandleFunc("POST /session", p.startSession)
	for pattern, call := range calls {
		all.HandleFunc(pattern, p.inSession(call))
	}
	return protect(document, all)
}

// protect refuses requests for another host, which come from a page whose domain leads to this machine
// (DNS rebinding). All other responses get the headers of Isolate.
func protect(document string, next http.Handler) http.Handler {
	policy := PolicyOf(document) + "; media-src blob:" // only the script can make such a URL
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isLocal(r.Host) {
			http.Error(w, "open this page at 127.0.0.1", http.StatusMisdirectedRequest)
			return
		}
		Isolate(w.Header(), policy)
		next.ServeHTTP(w, r)
	})
}

// isLocal reports whether host is this machine. The port may belong to a tunnel.
func isLocal(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// startSession exchanges the secret of a link for the secret of a session.
func (p *Page) startSession(w http.ResponseWriter, r *http.Request) {
	isValid := p.links.spend(secretOf(r)) || p.isOwner != nil && p.isOwner(r) && p.seenLinks.spend(secretOf(r))
	if !isValid {
		p.refuse(w)
		return
	}
	p.SendJSON(w, struct {
		Session string `json:"session"`
	}{p.sessions.add()})
}

// inSession refuses the requests that lack the secret of a session.
func (p *Page) inSession(call http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !p.sessions.renew(secretOf(r)) {
			p.refuse(w)
			return
		}
		call(w, r)
	}
}

// secretOf returns the secret that a request carries.
func secretOf(r *http.Request) string {
	secret, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return secret
}

func (p *Page) refuse(w http.ResponseWriter) {
	http.Error(w, "run "+p.command+" for a new link", http.StatusUnauthorized)
}

// SendJSON answers a call with a value.
func (*Page) SendJSON(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // fails if the browser has gone
}
