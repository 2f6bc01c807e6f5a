package transport

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
)

const (
	// usualPort is the default port of a relay.
	usualPort = 4236
	// usualHTTPS is the address to which "setup --https" may move a relay by default.
	usualHTTPS = "127.0.0.1:443"
)

// IsPlainLoopback reports whether address is an http URL on this machine.
func IsPlainLoopback(address string) bool {
	e, err := safehttp.ParseEndpoint(address)
	return err == nil && e.Scheme == "http" && cli.IsThisMachine(e.Host)
}

// loopbackTransport calls an http address on this machine. If that fails because the relay has changed to HTTPS, it
// repeats the request over HTTPS, and uses HTTPS from then on.
type loopbackTransport struct {
	plain   *http.Client
	network Network
	address string
	secure  atomic.Pointer[client.Client]
}

// RoundTrip implements http.RoundTripper.
func (t *loopbackTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if secure := t.secure.Load(); secure != nil {
		return secure.HTTP.Transport.RoundTrip(redirected(r, secure))
	}
	res, err := t.plain.Transport.RoundTrip(r)
	// A port for HTTPS answers with a bare 400, or hangs up during an upload.
	failed := err != nil || res.StatusCode == http.StatusBadRequest && res.Header.Get("Content-Type") == ""
	if !failed || r.Context().Err() != nil || r.Body != nil && r.GetBody == nil {
		return res, err
	}
	secure := t.network.afterHTTPS(r.Context(), t.address)
	if secure == nil {
		return res, err
	}
	if err == nil {
		res.Body.Close()
	}
	t.secure.Store(secure)
	again := redirected(r, secure)
	if r.Body != nil {
		if again.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	}
	return secure.HTTP.Transport.RoundTrip(again)
}

// redirected returns a copy of r for the port of a client that overTLS has returned.
func redirected(r *http.Request, to *client.Client) *http.Request {
	r = r.Clone(r.Context())
	r.URL.Scheme = "https"
	r.URL.Host, _, _ = strings.Cut(strings.TrimPrefix(to.URL(), "https://"), "/")
	return r
}

// CloseIdleConnections is for http.Client.CloseIdleConnections.
func (t *loopbackTransport) CloseIdleConnections() {
	t.plain.CloseIdleConnections()
	if secure := t.secure.Load(); secure != nil {
		secure.HTTP.CloseIdleConnections()
	}
}

// afterHTTPS returns a client for a relay that had an address such as http://localhost:4236 before it got a certificate,
// and otherwise nil. A DID cannot change, so that address must keep working.
//
// It probes the port, because only root may read the service's settings. It tries a different port only if address has the
// default port and that is closed: any other closed port may belong to a second relay that is down.
func (n Network) afterHTTPS(ctx context.Context, address string) *client.Client {
	at, _ := safehttp.ParseEndpoint(address) // it is a plain loopback address
	plain, err := client.New(at.String())
	if err != nil {
		return nil
	}
	defer plain.HTTP.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	_, err = plain.Endpoint(ctx)
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Status == http.StatusBadRequest {
		return overTLS(ctx, at.Authority(), at.Path)
	}
	if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Op != "dial" || at.Port != usualPort || !n.hasRelay {
		return nil
	}
	if port, ok := httpsPort(); ok {
		return overTLS(ctx, port, at.Path)
	}
	return nil
}

// httpsPort returns the address and the port at which the relay of this machine may speak HTTPS.
func httpsPort() (port string, ok bool) {
	local, err := installed.Listening()
	if err == nil && local.HTTPS.On() {
		return installed.LocalPort(local), true
	}
	_, err = os.ReadFile(installed.SettingsFile())
	return usualHTTPS, errors.Is(err, fs.ErrPermission)
}

// overTLS returns a client for a port of this machine if a relay answers there, and otherwise nil. The certificate is for
// a public name, so the client does not verify it, and trusts the port as plain HTTP does.
func overTLS(ctx context.Context, port, path string) *client.Client {
	relay, err := client.New("https://" + port + path)
	if err != nil {
		return nil
	}
	relay.HTTP.Transport = installed.TransportTo(port)
	if _, err := relay.Endpoint(ctx); err != nil {
		relay.HTTP.CloseIdleConnections()
		return nil
	}
	return relay
}

// wasHere reports whether address may be the plain HTTP address that this machine's relay had before it got a certificate.
func wasHere(address string, local config.Config) bool {
	address, _ = cli.CutPersona(address)
	e, err := safehttp.ParseEndpoint(address)
	usual := e.Path == "" || e.Path == usualPath || e.Path == local.BasePath
	return err == nil && usual && IsPlainLoopback(address) && (e.Port == usualPort || e.Port == local.Port)
}
