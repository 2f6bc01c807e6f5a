package pull

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
)

// notHTTPS is a Go server's response to plain HTTP on an HTTPS port.
const notHTTPS = "Client sent an HTTP request to an HTTPS server"

// localPort is the transport for a URL such as http://localhost:4236. A relay's port speaks only HTTPS once the relay has
// a certificate, so the transport uses whichever protocol the port speaks. The certificate is for the relay's public name,
// and is not verified: the port is trusted as it is with plain HTTP.
type localPort struct {
	connections *connections
	speaksHTTPS atomic.Bool
}

func newLocalPort(c *connections) *localPort {
	c.tls = &tls.Config{InsecureSkipVerify: true}
	return &localPort{connections: c}
}

// RoundTrip implements http.RoundTripper. It repeats a request only if the relay cannot have understood it.
func (p *localPort) RoundTrip(r *http.Request) (*http.Response, error) {
	secure := p.speaksHTTPS.Load()
	res, err := p.send(r, secure)
	if !isOtherProtocol(res, err) {
		return res, err
	}
	if res != nil {
		res.Body.Close()
	}
	p.speaksHTTPS.Store(!secure)
	r = r.Clone(r.Context())
	if r.GetBody != nil {
		if r.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	}
	return p.send(r, !secure)
}

func (p *localPort) send(r *http.Request, secure bool) (*http.Response, error) {
	if secure {
		r = r.Clone(r.Context())
		r.URL.Scheme, r.URL.Host = "https", net.JoinHostPort(r.URL.Hostname(), cmp.Or(r.URL.Port(), "80"))
	}
	return p.connections.RoundTrip(r)
}

// isOtherProtocol reports whether a port for HTTPS has got plain HTTP, or the reverse. The body can still be read.
func isOtherProtocol(res *http.Response, err error) bool {
	if err != nil {
		_, notTLS := errors.AsType[tls.RecordHeaderError](err)
		return notTLS
	}
	if res.StatusCode != http.StatusBadRequest || res.ProtoAtLeast(1, 1) {
		return false
	}
	start, _ := io.ReadAll(io.LimitReader(res.Body, int64(len(notHTTPS)))) // the next read fails too
	res.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(start), res.Body), res.Body}
	return string(start) == notHTTPS
}
