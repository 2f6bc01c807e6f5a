package config

import (
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Endpoint returns the URL of the relay for a DID document. It has the host of the public URL or, without one, the
// onion name. Endpoint returns "" if the relay has neither.
func (c Config) Endpoint() string {
	switch {
	case c.PublicURL != "":
		return strings.TrimSuffix(c.PublicURL, c.BasePath) + c.BasePath
	case c.OnionName != "":
		return "http://" + c.OnionName + c.BasePath
	}
	return ""
}

// FurtherEndpoints returns the endpoints of the relay at its other ACME domains, such as a name that it had before. They
// have the port of Endpoint. There are none unless the public URL has one of the domains, since a proxy may then stand
// between clients and those names.
func (c Config) FurtherEndpoints() (all []string) {
	u, err := url.Parse(strings.ToLower(c.PublicURL))
	if err != nil || u.Scheme != "https" || !slices.Contains(c.HTTPS.Domains, u.Hostname()) {
		return nil
	}
	port := strings.TrimSuffix(strings.TrimPrefix(u.Host, u.Hostname()), ":443")
	for _, domain := range c.HTTPS.Domains {
		if domain != u.Hostname() {
			all = append(all, "https://"+domain+port+c.BasePath)
		}
	}
	return all
}

// LocalURL returns the URL of the relay for programs on this machine. With HTTPS it is the
// endpoint of the public URL, if there is one, because the certificate is for that name.
func (c Config) LocalURL() string {
	scheme, host := "http", c.BindAddress
	if c.HTTPS.On() {
		if c.PublicURL != "" {
			return c.Endpoint()
		}
		scheme = "https"
	}
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return scheme + "://" + net.JoinHostPort(host, strconv.Itoa(int(c.Port)))
}
