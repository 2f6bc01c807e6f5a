package config

import (
	"fmt"
	"io/fs"
	"math"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/storage/engineinfo"
)

var (
	hostPattern     = lazy.Regexp(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$`)
	basePathPattern = lazy.Regexp(`^(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)+$`)
	callPattern     = lazy.Regexp(`^/(archive|as|delivery-policies|did\.json|health)(/|$)`) // calls at the root
	headerPattern   = lazy.Regexp(`^[a-z][a-z0-9_-]{0,63}$`)
	emailPattern    = lazy.Regexp(`^[^\s@,?]+@[^\s@,?]+$`)
)

// host accepts an IP address or a host name.
func host(field *string) parser {
	return parser{want: "an IP address or a host name, without a port", set: func(text string) bool {
		*field = text
		return isHost(text)
	}, check: spelling.CheckHost}
}

func isHost(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil || hostPattern().MatchString(text)
}

// torProxy accepts an IP address or a host name, with a port. Without one, a host name gets
// Tor's port, as the reference relay does.
func torProxy(field *string) parser {
	return parser{want: "an IP address or a host name with a port, such as 127.0.0.1:9050", set: func(text string) bool {
		if hostPattern().MatchString(text) && strings.Trim(text, "0123456789") != "" {
			text += ":9050"
		}
		*field = text
		name, port, err := net.SplitHostPort(text)
		n, ok := parseDigits(port)
		return err == nil && ok && 1 <= n && n <= math.MaxUint16 && isHost(name)
	}}
}

// webURL accepts an http or https URL, and removes slashes at its end.
func webURL(field *string) parser {
	return parser{want: "an http or https URL with a host, and without user, query or fragment", set: func(text string) bool {
		*field = strings.TrimRight(text, "/")
		u, err := url.Parse(text)
		return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" &&
			u.User == nil && !strings.ContainsAny(text, "?#")
	}, check: spelling.CheckURL}
}

// redisURL accepts the URL of a Redis server.
func redisURL(field *string) parser {
	return parser{want: engineinfo.RedisURLForm, set: func(text string) bool {
		*field = text
		return engineinfo.ShownRedisURL(text) != ""
	}}
}

// basePath accepts a path that needs no escaping, and removes slashes at its end.
func basePath(field *string) parser {
	return parser{want: "a path such as /didcomm that is not the path of a call, or / for none", set: func(text string) bool {
		*field = strings.TrimRight(text, "/")
		return text == "/" || basePathPattern().MatchString(strings.TrimSuffix(text, "/")) && !callPattern().MatchString(text)
	}}
}

// headerName accepts the name of an HTTP header, and changes it to lower case.
func headerName(field *string) parser {
	return parser{want: "x-forwarded-for, forwarded, or the name of another header, such as cf-connecting-ip", set: func(text string) bool {
		*field = spelling.Word(text)
		_, notSwitch := spelling.Switch(text)
		return headerPattern().MatchString(*field) && notSwitch != nil
	}}
}

// email accepts a text that looks like an e-mail address.
func email(field *string) parser {
	return parser{want: "an e-mail address", set: func(text string) bool {
		*field = text
		return emailPattern().MatchString(text)
	}}
}

// onionName accepts the name of an onion service, and changes it to lower case.
func onionName(field *string) parser {
	return parser{want: "the full name of a version 3 onion service, which is 56 characters and .onion", set: func(text string) bool {
		*field = strings.ToLower(text)
		return onion.Valid(text)
	}}
}

// autoListen stands for the socket that onionSocket or controlFile returns.
const autoListen = "auto"

// onionListen accepts what localListen accepts, and autoListen.
func onionListen(field *string) parser {
	local := localListen(field)
	return parser{want: "auto, " + local.want, set: func(text string) bool {
		if spelling.Word(text) == autoListen {
			*field = autoListen
			return true
		}
		return local.set(text)
	}}
}

// addressPort accepts an IP address with a port.
func addressPort(field *string) parser {
	return parser{want: "an IP address and port such as 127.0.0.1:4239", set: func(text string) bool {
		*field = text
		address, err := netip.ParseAddrPort(text)
		return err == nil && address.Port() != 0
	}}
}

// dnsServer accepts an IP address, and adds the port of DNS if it has none.
func dnsServer(field *string) parser {
	withPort := addressPort(field)
	return parser{want: "an IP address with an optional port, such as 127.0.0.1 or [::1]:5353", set: func(text string) bool {
		if address, err := netip.ParseAddr(text); err == nil {
			text = netip.AddrPortFrom(address, 53).String()
		}
		return withPort.set(text)
	}}
}

// localListen accepts the path of a Unix socket, or a port that only this machine can reach.
func localListen(field *string) parser {
	path := socketPath(field)
	return parser{
		want: fmt.Sprintf("off, an absolute path of at most %d bytes, or an address and port on loopback such as 127.0.0.1:4240", maxSocketPath),
		set: func(text string) bool {
			switch {
			case spelling.IsOff(text):
				*field = ""
				return true
			case filepath.IsAbs(text):
				return path.set(text)
			}
			*field = text
			address, err := netip.ParseAddrPort(text)
			return err == nil && address.Addr().IsLoopback() && address.Port() != 0
		},
	}
}

// secretURL accepts an http or https URL as it is, with any login and query.
func secretURL(field *string) parser {
	return parser{want: "an http or https URL", set: func(text string) bool {
		*field = text
		return spelling.CheckURL(text) == nil
	}, check: spelling.CheckURL}
}

// maxSocketPath is the maximum length of a Unix socket's path on Linux, in bytes.
const maxSocketPath = 107

var groupPattern = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,63}$`)

// folder accepts the path of a folder.
func folder(field *string) parser {
	return parser{want: "a folder", set: func(text string) bool { return setPath(field, text) }}
}

// pemFile accepts the path of a file.
func pemFile(field *string) parser {
	return parser{want: "a file in PEM", set: func(text string) bool { return setPath(field, text) }}
}

// socketPath accepts a path that is short enough for a Unix socket.
func socketPath(field *string) parser {
	return parser{want: fmt.Sprintf("a path of at most %d bytes", maxSocketPath), set: func(text string) bool {
		return setPath(field, text) && len(*field) <= maxSocketPath
	}}
}

// controlSocket accepts the path of a Unix socket, auto and off.
func controlSocket(field *string) parser {
	path := socketPath(field)
	return parser{want: fmt.Sprintf("auto, off, or an absolute path of at most %d bytes", maxSocketPath), set: func(text string) bool {
		switch {
		case spelling.Word(text) == autoListen:
			*field = autoListen
			return true
		case spelling.IsOff(text):
			*field = ""
			return true
		}
		return filepath.IsAbs(text) && path.set(text)
	}}
}

// setPath sets field to the absolute form of a path, and reports whether the path is valid.
// The file need not exist.
func setPath(field *string, path string) bool {
	absolute, err := filepath.Abs(path)
	*field = absolute
	return err == nil && path != "" && !strings.ContainsRune(path, 0)
}

// fileMode accepts the permissions of a file in octal.
func fileMode(field *fs.FileMode) parser {
	return parser{want: "permissions from 0600 to 0777, in octal", set: func(text string) bool {
		n, err := strconv.ParseUint(text, 8, 32)
		*field = fs.FileMode(n)
		return err == nil && 0o600 <= n && n <= 0o777
	}}
}

// groupName accepts the name or the number of a group, which need not exist.
func groupName(field *string) parser {
	return parser{want: "the name or number of a group", set: func(text string) bool {
		*field = text
		return groupPattern().MatchString(text)
	}}
}
