package e2e

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// webServer is an HTTPS server for localhost that hosts a did:web document.
type webServer struct {
	DID   string // without a path
	Port  string
	Trust string // SSL_CERT_FILE
	asked atomic.Int32
}

// startWebServer starts a server that answers every request with answer.
func startWebServer(t testing.TB, answer func(w http.ResponseWriter, r *http.Request)) *webServer {
	t.Helper()
	ca := newCertificateAuthority(t)
	cert := ca.issue(t, "localhost")
	leaf, err := tls.LoadX509KeyPair(cert.Chain, cert.Key)
	if err != nil {
		t.Fatal(err)
	}
	host := &webServer{Trust: ca.File}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host.asked.Add(1)
		answer(w, r)
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{leaf}}
	server.StartTLS()
	t.Cleanup(server.Close)
	_, host.Port, _ = net.SplitHostPort(server.Listener.Addr().String())
	host.DID = "did:web:localhost%3A" + host.Port
	return host
}

// webDocument returns a DID document with an encryption key first, and w's key for
// authentication.
func (w wallet) webDocument() string {
	point := w.key.PubKey().SerializeUncompressed()
	return fmt.Sprintf(`{"id":%q,"verificationMethod":[{"id":"#e","publicKeyMultibase":"z6LSg8zQom395jKLrGiBNruB9MM6V8PWuf2FpEy4uRFiqQBR"},
		{"id":"#s","publicKeyJwk":{"kty":"EC","crv":"secp256k1","x":%q,"y":%q}}],"authentication":["#s"]}`,
		w.DID, base64.RawURLEncoding.EncodeToString(point[1:33]), base64.RawURLEncoding.EncodeToString(point[33:]))
}

func TestWebDIDsWorkWhereAllowed(t *testing.T) {
	w := newWallet(t)
	host := startWebServer(t, func(out http.ResponseWriter, r *http.Request) {
		if r.RequestURI != "/user/%C3%A4nn/did.json" {
			http.NotFound(out, r)
			return
		}
		io.WriteString(out, w.webDocument())
	})
	w.DID = host.DID + ":user:%C3%A4nn"
	r := startRelay(t, "HOLDMAIL_RESOLVERS=web", "HOLDMAIL_WEB_PORTS=443,"+host.Port, "HOLDMAIL_WEB_PRIVATE=on", "SSL_CERT_FILE="+host.Trust)
	wantMail(t, r, w)
	for range 10 {
		if _, err := r.fetch(w); err != nil {
			t.Fatal(err)
		}
	}
	if n := host.asked.Load(); n != 1 {
		t.Errorf("the host was asked %d times within a minute, want 1", n)
	}
	w.DID = host.DID
	wantRefusal(t, r.present(t, "fetch", prove(t, r, w)), http.StatusUnauthorized)
	unresolved := newWallet(t)
	unresolved.DID = "did:cid:z1"
	wantRefusal(t, r.present(t, "fetch", prove(t, r, unresolved)), http.StatusUnauthorized) // no resolver handles it
}

// An untrusted client can name any host in a DID. The relay must not call it by
// default.
func TestWebDIDsCauseNoCallsByDefault(t *testing.T) {
	w := newWallet(t)
	host := startWebServer(t, func(out http.ResponseWriter, _ *http.Request) { io.WriteString(out, w.webDocument()) })
	w.DID = host.DID
	for name, tt := range map[string]struct {
		env    []string
		status int
	}{
		"did:web is off":             {nil, http.StatusServiceUnavailable}, // the Gatekeeper handles it, and is down
		"private addresses are off":  {[]string{"HOLDMAIL_RESOLVERS=web", "HOLDMAIL_WEB_PORTS=" + host.Port}, http.StatusUnauthorized},
		"all ports but 443 are off":  {[]string{"HOLDMAIL_RESOLVERS=web", "HOLDMAIL_WEB_PRIVATE=on"}, http.StatusUnauthorized},
		"a certificate is not valid": {[]string{"HOLDMAIL_RESOLVERS=web", "HOLDMAIL_WEB_PORTS=" + host.Port, "HOLDMAIL_WEB_PRIVATE=on", "SSL_CERT_FILE=/dev/null"}, http.StatusServiceUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			r := startRelay(t, append([]string{"SSL_CERT_FILE=" + host.Trust}, tt.env...)...)
			a := r.present(t, "fetch", prove(t, r, w))
			wantRefusal(t, a, tt.status)
			if tt.status == http.StatusServiceUnavailable && a.Header.Get("Retry-After") == "" {
				t.Error("503 without Retry-After")
			}
			if strings.Contains(r.log.String(), "localhost") {
				t.Errorf("the log tells the DID:\n%s", r.log)
			}
		})
	}
	if n := host.asked.Load(); n != 0 {
		t.Errorf("the host was asked %d times", n)
	}
}

func TestLogNamesTheResolverThatIsDown(t *testing.T) {
	host := startWebServer(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	r := startRelay(t, "HOLDMAIL_RESOLVERS=web,gatekeeper", "HOLDMAIL_WEB_PORTS="+host.Port, "HOLDMAIL_WEB_PRIVATE=on", "SSL_CERT_FILE="+host.Trust)
	for id, who := range map[string]string{host.DID + ":z8secret": "did:web", "did:cid:z8secret": "the Gatekeeper"} {
		w := newWallet(t)
		w.DID = id
		wantRefusal(t, r.present(t, "fetch", prove(t, r, w)), http.StatusServiceUnavailable)
		r.logs(t, "resolver unreachable: "+who)
		if strings.Contains(r.log.String(), "z8secret") {
			t.Errorf("the log tells the DID:\n%s", r.log)
		}
	}
}
