package safehttp

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
)

// The texts of these errors are the same as in the reference relay, because clients compare them.
var (
	// ErrEndpoint means that an endpoint is not valid. It may be wrapped with the reason.
	ErrEndpoint = errors.New(verdict.BadEndpoint)
	// ErrNotHTTPS is the reason if the endpoint would need https.
	ErrNotHTTPS = errors.New(verdict.NotHTTPS)
)

// maxEndpoint is the length limit of an endpoint, in bytes. An escape counts as the byte that it stands for, because the
// normal form adds escapes, and must be valid too.
const maxEndpoint = 2048

// Endpoint is a normalized http or https URL from an untrusted client. The host is in
// lower case without a trailing dot, and the path is without a trailing slash.
type Endpoint struct {
	Scheme string // "http" or "https"
	Host   string // a name in ASCII, or an IP address
	Port   uint16 // never 0
	Path   string // still escaped; "" or "/something"
}

// ParseEndpoint parses an endpoint. It returns ErrEndpoint if text is not
// valid. It does not check that a request may be sent there.
func ParseEndpoint(text string) (Endpoint, error) {
	if len(text)-2*strings.Count(text, "%") > maxEndpoint {
		return Endpoint{}, notEndpoint(fmt.Sprintf("it is longer than %d bytes", maxEndpoint))
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Scheme == "" || u.Opaque != "" || u.Host == "" || strings.ContainsRune(text, '\\'):
		return Endpoint{}, ErrEndpoint
	case u.Scheme != "http" && u.Scheme != "https":
		return Endpoint{}, errNotHTTPS()
	case u.User != nil || strings.ContainsAny(text, "?#"):
		return Endpoint{}, notEndpoint("it may have no user, query or fragment")
	}
	e := Endpoint{Scheme: u.Scheme, Path: strings.TrimRight(u.EscapedPath(), "/")}
	if e.Host, err = hostOf(u); err != nil {
		return Endpoint{}, err
	}
	if e.Port, err = portOf(u); err != nil {
		return Endpoint{}, err
	}
	return e, nil
}

func notEndpoint(why string) error { return fmt.Errorf("%w: %s", ErrEndpoint, why) }

func errNotHTTPS() error { return fmt.Errorf("%w: %w", ErrEndpoint, ErrNotHTTPS) }

// hostOf returns the host of u in lower case. It accepts IP addresses, and names of
// ASCII letters, digits, hyphens and underscores. A resolver could read any other name
// differently than this program does.
func hostOf(u *url.URL) (string, error) {
	host := strings.ToLower(u.Hostname())
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.Zone() != "" {
			return "", notEndpoint("its host is an address with a zone, which is valid on one machine only")
		}
		return ip.String(), nil
	}
	host = strings.TrimSuffix(host, ".")
	if strings.HasPrefix(u.Host, "[") || !isName(host) {
		return "", notEndpoint("its host is neither a name in ASCII nor an IP address")
	}
	return host, nil
}

func isName(host string) bool {
	if len(host) > 253 {
		return false
	}
	for label := range strings.SplitSeq(host, ".") {
		if len(label) < 1 || len(label) > 63 || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
			return false
		}
	}
	return true
}

func portOf(u *url.URL) (uint16, error) {
	switch {
	case u.Port() == "" && u.Scheme == "http":
		return 80, nil
	case u.Port() == "":
		return 443, nil
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	if err != nil || port == 0 {
		return 0, notEndpoint("its port is not valid")
	}
	return uint16(port), nil
}

// Onion reports whether e is an onion service, which only Tor can reach.
func (e Endpoint) Onion() bool { return onion.Is(e.Host) }

// Deliverable returns nil if a body from an untrusted client may be sent to e, else
// ErrEndpoint wrapped with ErrNotHTTPS. Without TLS the body could contain commands for a service with
// a plain-text protocol. An onion service is public on purpose, so it needs no TLS.
func (e Endpoint) Deliverable() error {
	if e.Scheme != "https" && !e.Onion() {
		return errNotHTTPS()
	}
	return nil
}

// Below returns e with path, which must begin with a slash, added to its path.
func (e Endpoint) Below(path string) Endpoint {
	e.Path += path
	return e
}

// address returns host:port, as net.Dial wants it.
func (e Endpoint) address() string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

// Authority returns the host and the port. It omits the default port of the scheme.
func (e Endpoint) Authority() string {
	switch {
	case e.Scheme == "http" && e.Port == 80:
		return strings.TrimSuffix(e.address(), ":80")
	case e.Scheme == "https" && e.Port == 443:
		return strings.TrimSuffix(e.address(), ":443")
	}
	return e.address()
}

// String returns the URL. It omits the default port of the scheme.
func (e Endpoint) String() string { return e.Scheme + "://" + e.Authority() + e.Path }
