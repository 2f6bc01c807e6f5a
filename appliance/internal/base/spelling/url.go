package spelling

import (
	"errors"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
)

var (
	namePattern = lazy.Regexp(`^([\pL\pN_]([\pL\pN\pM_-]{0,61}[\pL\pN\pM_])?\.?)+$`)
	errPort     = errors.New("its port is not a number from 1 to 65535")
)

// CheckURL returns an error unless text is an http or https URL whose host and port can exist. It finds typos that
// url.Parse lets through, such as a scheme that was pasted twice or a mistyped onion name.
func CheckURL(text string) error {
	if strings.ContainsFunc(text, func(c rune) bool { return c == ' ' || !unicode.IsPrint(c) }) {
		return errors.New("it has a space or an invisible character")
	}
	u, err := url.Parse(text)
	switch {
	case !strings.HasPrefix(Word(text), "http://") && !strings.HasPrefix(Word(text), "https://"):
		return errors.New("it does not begin with http:// or https://")
	case err != nil:
		return errors.New("its host, its port or a % in it is malformed")
	case strings.HasPrefix(u.Path, "//") && (strings.HasSuffix(u.Host, ":") || strings.HasPrefix(u.Host, "http")):
		return errors.New("it has two schemes")
	case u.Port() != "" && !isPort(u.Port()):
		return errPort
	}
	return CheckHost(u.Hostname())
}

// CheckHostPort returns an error unless text is a host that can exist, a colon and a port.
func CheckHostPort(text string) error {
	host, port, err := net.SplitHostPort(text)
	switch {
	case err != nil:
		return errors.New("it is not a host with a port")
	case !isPort(port):
		return errPort
	}
	return CheckHost(host)
}

// CheckHost returns an error unless host is an IP address, or has the form of a host name.
func CheckHost(host string) error {
	_, err := netip.ParseAddr(host)
	switch {
	case err == nil:
	case host == "":
		return errors.New("it has no host")
	case strings.Trim(host, "0123456789.") == "":
		return errors.New("its host is not a valid IP address")
	case len(host) > 254 || !namePattern().MatchString(host):
		return errors.New("its host is not a valid name")
	case onion.Is(host) && !onion.ValidHost(strings.TrimSuffix(host, ".")):
		return errors.New("its onion name is mistyped: the length or the checksum is wrong")
	}
	return nil
}

func isPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0
}

var (
	userPattern     = lazy.Regexp(`^([^:]*://)(?s:.*)@|^[^@]*:(?s:.*)@`)
	passwordPattern = lazy.Regexp(`(?is)(pass(?:word)?=).*|^([^:]*://[^:/@\[]*:)[^0-9@][^@]*$`)
)

// WithoutPassword removes the user and the passwords of a URL, also of a malformed one, for the log.
func WithoutPassword(text string) string {
	return userPattern().ReplaceAllString(passwordPattern().ReplaceAllString(text, "$1$2..."), "$1...@")
}
