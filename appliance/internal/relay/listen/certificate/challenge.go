package certificate

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"sync"

	"golang.org/x/crypto/acme"
)

// challenges holds the responses to the current challenges of the ACME server.
type challenges struct {
	mu     sync.Mutex                  // guards the rest
	byTLS  map[string]*tls.Certificate // by domain
	byHTTP map[string]string           // by path
}

func newChallenges() *challenges {
	return &challenges{byTLS: map[string]*tls.Certificate{}, byHTTP: map[string]string{}}
}

// respond makes the response to c available to the server until withdraw is called.
func (cs *challenges) respond(client *acme.Client, c *acme.Challenge, domain string) (withdraw func(), err error) {
	switch c.Type {
	case "tls-alpn-01":
		pair, err := client.TLSALPN01ChallengeCert(c.Token, domain)
		if err != nil {
			return nil, err
		}
		return put(cs, cs.byTLS, domain, &pair), nil
	case "http-01":
		text, err := client.HTTP01ChallengeResponse(c.Token)
		if err != nil {
			return nil, err
		}
		return put(cs, cs.byHTTP, client.HTTP01ChallengePath(c.Token), text), nil
	}
	return nil, fmt.Errorf("unsupported challenge %q", c.Type)
}

// put adds a response, and returns a function that removes it.
func put[R any](cs *challenges, responses map[string]R, key string, r R) (withdraw func()) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	responses[key] = r
	return func() {
		cs.mu.Lock()
		defer cs.mu.Unlock()
		delete(responses, key)
	}
}

// certificate returns the response to a TLS-ALPN-01 challenge for domain.
func (cs *challenges) certificate(domain string) (*tls.Certificate, error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if pair := cs.byTLS[domain]; pair != nil {
		return pair, nil
	}
	return nil, ErrNone
}

// ServeHTTP returns the response to an HTTP-01 challenge.
func (cs *challenges) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	cs.mu.Lock()
	text, ok := cs.byHTTP[r.URL.Path]
	cs.mu.Unlock()
	if !ok {
		http.Error(w, "this port serves only certificate challenges; use https", http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = io.WriteString(w, text) // an error means that the client has disconnected
}
