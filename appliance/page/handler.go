package page

import (
	"crypto/sha256"
	_ "embed" // for page.html
	"encoding/base64"
	"encoding/json"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/internal/problems"
	"github.com/holdmail/holdmail/appliance/status"
)

//go:embed page.html
var document string

// state is what the page shows.
type state struct {
	Status   status.Snapshot  `json:"status"`
	Findings []doctor.Finding `json:"findings"`
	Senders  senders          `json:"senders"`
}

// senders is the address that the owner gives to others.
type senders struct {
	URL   string  `json:"url,omitempty"`
	Reach string  `json:"reach,omitempty"`
	QR    *qrCode `json:"qr,omitempty"`
}

func sendersOf(s status.Snapshot) senders {
	a := status.ForSenders(s.Addresses)
	if a.URL == "" {
		return senders{}
	}
	return senders{a.URL, strings.Replace(a.Reach(), a.URL, "this address", 1), encodeQR(a.URL)}
}

// handler returns what answers the browser. The document itself has no figures, so everyone may load it.
// Its script sends the secret of the session in a header. A cookie would go to every program that
// listens on another port of this machine, and a browser would add it to the requests of other pages.
func (s *Server) handler() http.Handler {
	calls := http.NewServeMux()
	calls.HandleFunc("GET /{$}", sendDocument)
	calls.HandleFunc("POST /session", s.startSession)
	calls.HandleFunc("GET /state", s.sendState)
	return protect(calls)
}

// protect refuses requests for another host, which come from a page whose domain leads to this machine
// (DNS rebinding). It tells the browser to load nothing from elsewhere, and to show the page in no frame.
func protect(next http.Handler) http.Handler {
	policy := "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'" +
		"; script-src " + hashOf("script") + "; style-src " + hashOf("style")
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isLocal(r.Host) {
			http.Error(w, "open this page at 127.0.0.1", http.StatusMisdirectedRequest)
			return
		}
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}

// hashOf returns the hash by which a policy allows the only element with this name.
func hashOf(element string) string {
	_, rest, _ := strings.Cut(document, "<"+element+">")
	text, _, _ := strings.Cut(rest, "</"+element+">")
	hash := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) + "'"
}

// isLocal reports whether host is this machine. The port may belong to a tunnel.
func isLocal(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return host == "localhost" || err == nil && ip.IsLoopback()
}

func sendDocument(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write([]byte(document)) // fails if the browser has gone
}

// startSession exchanges the secret of a link for the secret of a session.
func (s *Server) startSession(w http.ResponseWriter, r *http.Request) {
	if !s.links.spend(secretOf(r)) {
		refuse(w)
		return
	}
	sendJSON(w, struct {
		Session string `json:"session"`
	}{s.sessions.add()})
}

func (s *Server) sendState(w http.ResponseWriter, r *http.Request) {
	if !s.sessions.renew(secretOf(r)) {
		refuse(w)
		return
	}
	snapshot := s.options.Status(r.Context())
	snapshot.Problems = problems.Of(snapshot)
	findings := slices.DeleteFunc(doctor.Relay(snapshot), doctor.Finding.Wrong)
	for _, p := range snapshot.Problems {
		findings = append(findings, doctor.Finding{Kind: p.Kind, Subject: p.Subject, Text: p.Text, Do: p.Remedy})
	}
	sendJSON(w, state{snapshot, findings, sendersOf(snapshot)})
}

// secretOf returns the secret that a request carries.
func secretOf(r *http.Request) string {
	secret, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return secret
}

func refuse(w http.ResponseWriter) {
	http.Error(w, "run holdmail page for a new link", http.StatusUnauthorized)
}

func sendJSON(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // fails if the browser has gone
}
