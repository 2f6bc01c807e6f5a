package outgoing

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/torsocks"
)

// proxies returns the SOCKS proxies to try for a host, in order. One that the user has named is the only one.
func (d Dialer) proxies(host string) []*url.URL {
	if torsocks.InUse() {
		at, err := torsocks.Proxy()
		if err != nil && d.TorProxy == "" {
			return nil
		}
		if err == nil && (d.TorProxy == "" || d.TorProxy == at.Host) {
			return []*url.URL{at}
		}
	}
	switch {
	case d.TorProxy != "":
		return []*url.URL{{Host: d.TorProxy}}
	case !d.FindTor:
		return nil
	}
	if named := d.proxyOfEnvironment(host); named != nil {
		return []*url.URL{named}
	}
	return []*url.URL{{Host: "127.0.0.1:9050"}, {Host: "127.0.0.1:9150"}} // the default ports of the Tor daemon and Tor Browser
}

// proxyOfEnvironment returns the first SOCKS proxy in HTTP_PROXY, HTTPS_PROXY and ALL_PROXY, or nil.
func (d Dialer) proxyOfEnvironment(host string) *url.URL {
	var named []*url.URL
	for _, scheme := range []string{"http", "https"} {
		if d.Proxy != nil {
			u, _ := d.Proxy(&http.Request{URL: &url.URL{Scheme: scheme, Host: host}}) // nil after an error
			named = append(named, u)
		}
	}
	all, _ := url.Parse(cmp.Or(os.Getenv("ALL_PROXY"), os.Getenv("all_proxy"))) // nil after an error
	for _, u := range append(named, all) {
		if u != nil && strings.HasPrefix(u.Scheme, "socks") {
			return &url.URL{User: u.User, Host: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "1080"))}
		}
	}
	return nil
}

// connectToProxy connects to the first proxy that listens.
func (d Dialer) connectToProxy(ctx context.Context, host string) (conn net.Conn, proxy *url.URL, err error) {
	var closed []string
	for _, proxy = range d.proxies(host) {
		if conn, err = (&net.Dialer{Timeout: usualTimeout}).DialContext(ctx, "tcp", proxy.Host); err == nil {
			return conn, proxy, nil
		}
		closed = append(closed, proxy.Host)
	}
	if closed == nil {
		return nil, nil, ErrNoProxy
	}
	if d.TorProxy == "" && torsocks.InUse() {
		closed[0] += ", where torsocks expects Tor"
	}
	return nil, nil, &net.OpError{Op: "proxyconnect", Net: "tcp", Err: closedError{strings.Join(closed, " or "), err}}
}

// closedError means that no proxy has accepted a connection.
type closedError struct {
	addresses string
	cause     error
}

func (e closedError) Error() string { return "nothing listens at " + e.addresses }

func (e closedError) Unwrap() error { return e.cause }

// HasTor reports whether a SOCKS proxy is configured for host, or listens on one of Tor's default ports.
func (d Dialer) HasTor(ctx context.Context, host string) bool {
	if len(d.proxies(host)) == 1 {
		return true
	}
	conn, _, err := d.connectToProxy(ctx, host)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}
