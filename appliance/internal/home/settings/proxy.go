package settings

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// isProxy reports whether a variable names a proxy.
func isProxy(name string) bool {
	return slices.Contains(proxiesForRelay(), name) || slices.Contains([]string{AlertSocksVariable, "HTTP_PROXY", "http_proxy"}, name)
}

// proxiesForRelay returns the variables that name a proxy for the calls to the relay.
func proxiesForRelay() []string {
	return []string{SocksVariable, "HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"}
}

// hasProxyForRelay reports whether the file or the environment sets one of proxiesForRelay.
func (f *settingsFile) hasProxyForRelay() bool {
	return slices.ContainsFunc(proxiesForRelay(), func(name string) bool {
		e, _ := f.Lookup(name)
		return e.Value != "" || os.Getenv(name) != ""
	})
}

// proxyMention matches a line that may be about a proxy.
var proxyMention = lazy.Regexp(`(?i)prox|sock|:9[01]50\b`)

// mayHideProxy reports whether a line that cannot be read mentions a proxy, or continues the line of one.
func (f *settingsFile) mayHideProxy(p envfile.Problem) bool {
	return proxyMention().MatchString(p.Text) || slices.ContainsFunc(f.Entries, func(e envfile.Entry) bool {
		return isProxy(e.Name) && e.Value == "" && e.Line == p.Line-1
	})
}

// checkProxy returns an error unless a variable has the address of a proxy. Go connects directly if it cannot parse one.
// The error does not quote the value, which may have a password.
func checkProxy(name, value string) error {
	if name == SocksVariable || name == AlertSocksVariable {
		return CheckSocks(value)
	}
	if strings.EqualFold(name, "ALL_PROXY") {
		value = withSocksVersion(value)
	}
	if err := checkProxyURL(value); err != nil {
		return fmt.Errorf("want the URL of a proxy, such as http://proxy.example:3128 or socks5h://127.0.0.1:9050: %w", err)
	}
	return nil
}

// CheckSocks returns an error unless address is a host and a port.
func CheckSocks(address string) error {
	if err := spelling.CheckHostPort(address); err != nil {
		return fmt.Errorf("want a host and a port for the SOCKS proxy, such as 127.0.0.1:9050: %w", err)
	}
	return nil
}

func checkProxyURL(text string) error {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return errors.New("it is not a URL")
	case !slices.Contains([]string{"http", "https", "socks5", "socks5h"}, u.Scheme):
		return errors.New("its scheme is not http, https, socks5 or socks5h")
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
		return errors.New("something follows its host and port")
	}
	return spelling.CheckHostPort(net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80")))
}

// useProxyForAll makes ALL_PROXY, which Go does not know, the default of HTTPS_PROXY. That is what it means to curl.
func useProxyForAll() error {
	all := cmp.Or(os.Getenv("ALL_PROXY"), os.Getenv("all_proxy"))
	if all == "" || os.Getenv("HTTPS_PROXY") != "" || os.Getenv("https_proxy") != "" {
		return nil
	}
	return os.Setenv("HTTPS_PROXY", withSocksVersion(all))
}

// withSocksVersion replaces the scheme socks, which desktops write into ALL_PROXY.
func withSocksVersion(proxy string) string {
	if address, ok := strings.CutPrefix(proxy, "socks://"); ok {
		return "socks5h://" + address
	}
	return proxy
}
