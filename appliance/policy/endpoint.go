package policy

import (
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
)

// maxEndpoint is the length limit of an endpoint, in bytes.
const maxEndpoint = 2048

// EndpointRules say which endpoints are valid besides endpoints on the public Internet.
type EndpointRules struct {
	Onion   bool // onion services, also without TLS
	Private bool // local names and addresses
}

// CheckEndpoint returns an error if a policy may not use the service with this URL. It looks at the text
// only: the address that is dialled must be checked too.
func CheckEndpoint(text string, allow EndpointRules) error {
	u, err := url.Parse(text)
	switch {
	case len(text) > maxEndpoint:
		return badEndpoint("it is longer than " + strconv.Itoa(maxEndpoint) + " bytes")
	case err != nil || u.Host == "" || strings.Contains(text, `\`):
		return badEndpoint("it is not a URL with a host")
	case u.User != nil || strings.ContainsAny(text, "?#"):
		return badEndpoint("it may have no user, query or fragment")
	}
	if port := u.Port(); strings.HasSuffix(u.Host, ":") || port != "" && !isPort(port) {
		return badEndpoint("its port is not valid")
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	switch {
	case onion.Is(host):
		return checkOnion(u.Scheme, host, allow.Onion)
	case u.Scheme != "https":
		return badEndpoint("it must begin with https://")
	}
	return checkHost(host, allow.Private)
}

func badEndpoint(why string) error {
	return wrong(CodeTarget, "the endpoint cannot be used: %s", why)
}

func isPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0
}

// checkOnion also accepts http, because Tor encrypts the connection.
func checkOnion(scheme, host string, reachable bool) error {
	switch {
	case !reachable:
		return badEndpoint("this relay has no Tor proxy for onion services (ARCHON_DIDCOMM_TOR_PROXY)")
	case scheme != "http" && scheme != "https":
		return badEndpoint("it must begin with http:// or https://")
	case !onion.ValidHost(host):
		return badEndpoint("its host is not a valid onion name")
	}
	return nil
}

func checkHost(host string, private bool) error {
	ip, err := netip.ParseAddr(host)
	switch {
	case err == nil && ip.Zone() != "":
		return badEndpoint("its address has a zone, which is valid on one machine only")
	case err == nil && !private && !ipaddr.Public(ip):
		return badEndpoint("its address is not public")
	case err == nil:
	case !isHostName(host):
		return badEndpoint("its host is neither a name in ASCII nor an IP address")
	case !private && isLocal(host):
		return badEndpoint("its host is a local name")
	}
	return nil
}

// isHostName reports whether host is a name that no resolver reads as an IP address: some accept
// "2130706433" or "0x7f.1" for 127.0.0.1.
func isHostName(host string) bool {
	for label := range strings.SplitSeq(host, ".") {
		if len(label) < 1 || len(label) > maxLabel || strings.Trim(label, letters+"0123456789-_") != "" {
			return false
		}
	}
	last := host[strings.LastIndex(host, ".")+1:]
	return len(host) <= maxName && strings.Trim(last, "0123456789") != "" && !strings.HasPrefix(last, "0x")
}

// isLocal reports whether host has a meaning in one network only. status.KindOf knows more such names, but a longer list
// here would refuse policies that are valid and stored.
func isLocal(host string) bool {
	for _, domain := range []string{"localhost", "local", "internal", "home.arpa"} {
		if host == domain || strings.HasSuffix(host, "."+domain) {
			return true
		}
	}
	return false
}
