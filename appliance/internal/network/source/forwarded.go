package source

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
)

// Header names the one forwarding header that the trusted proxies set, in lower case. A client could have
// written any other itself, so those are ignored. The zero value stands for ForwardedFor.
type Header string

// These headers are lists to which each proxy appends. Any other has one address, which the proxy must overwrite.
const (
	ForwardedFor Header = "x-forwarded-for"
	Forwarded    Header = "forwarded" // RFC 7239
)

// maxHops limits how many proxies a request may pass.
const maxHops = 16

// of returns the header as it stands in a request.
func (h Header) of(header http.Header) forwardingHeader {
	switch h {
	case Forwarded:
		return forwardingHeader{header["Forwarded"], parseForwarded}
	case ForwardedFor, "":
		return forwardingHeader{header["X-Forwarded-For"], parseAddress}
	}
	// If a proxy appends instead, its own entry is the last, as in a list.
	return forwardingHeader{header.Values(string(h)), parseAddress}
}

// hasForwardingHeader reports whether any forwarding header is present.
func hasForwardingHeader(header http.Header) bool {
	return len(header["X-Forwarded-For"]) > 0 || len(header["Forwarded"]) > 0
}

// forwardingHeader is a list of addresses. Each proxy appends the address that it was called
// from. Several lines form one list (RFC 9110 §5.3), because some proxies add a line.
type forwardingHeader struct {
	lines []string
	parse func(entry string) (netip.Addr, bool)
}

// client returns the last address in the list that is not a trusted proxy. It is invalid if
// the entry that decides is not an address, or if all entries are proxies.
//
// The list is read from its right end, because everything to the left of the client's
// address was written by the client. So a client can neither choose its source nor hide it
// behind malformed or very long entries.
func (h forwardingHeader) client(proxies []netip.Prefix) netip.Addr {
	hops := 0
	for _, line := range slices.Backward(h.lines) {
		for rest, more := line, true; more; {
			var entry string
			rest, entry, more = cutLast(rest, ',')
			if strings.Trim(entry, " \t") == "" {
				continue // an empty entry does not count (RFC 9110 §5.6.1)
			}
			a, ok := h.parse(strings.Trim(entry, " \t"))
			hops++
			if !ok || hops > maxHops {
				return netip.Addr{}
			}
			a = ipaddr.Unwrap(a)
			if !within(proxies, a) {
				return a
			}
		}
	}
	return netip.Addr{}
}

// cutLast cuts the last entry off a list. It ignores separators in quoted strings. Quotes are
// matched from the right, because only the last entry was written by a trusted proxy.
func cutLast(list string, separator byte) (rest, entry string, more bool) {
	quoted := false
	for i := len(list) - 1; i >= 0; i-- {
		switch {
		case list[i] == '"' && !escaped(list[:i]):
			quoted = !quoted
		case list[i] == separator && !quoted:
			return list[:i], list[i+1:], true
		}
	}
	return "", list, false
}

// escaped reports whether a backslash escapes the character that follows before.
func escaped(before string) bool {
	return (len(before)-len(strings.TrimRight(before, `\`)))%2 == 1
}

// parseForwarded returns the address in the "for" parameter of an element of Forwarded. The
// parameter must occur once, and must not be an obfuscated name such as "unknown" or "_hidden".
func parseForwarded(element string) (a netip.Addr, ok bool) {
	for rest, more := element, true; more; {
		var pair string
		rest, pair, more = cutLast(rest, ';')
		name, value, _ := strings.Cut(strings.Trim(pair, " \t"), "=")
		if !strings.EqualFold(name, "for") {
			continue
		}
		if a.IsValid() {
			return netip.Addr{}, false
		}
		if a, ok = parseAddress(unquote(value)); !ok {
			return netip.Addr{}, false
		}
	}
	return a, a.IsValid()
}

// unquote removes the quotes around s. Escapes stay, since addresses need none.
func unquote(s string) string {
	if len(s) >= 2 && s[0] == '"' && s[len(s)-1] == '"' {
		return s[1 : len(s)-1]
	}
	return s
}

// maxAddress is the length of the longest address with a port. A zone has no meaning outside
// the proxy's machine.
const maxAddress = len("[0000:0000:0000:0000:0000:ffff:255.255.255.255]:65535")

// parseAddress parses an address with or without a port: 192.0.2.1, 192.0.2.1:80,
// 2001:db8::1, [2001:db8::1], [2001:db8::1]:80.
func parseAddress(text string) (netip.Addr, bool) {
	if len(text) > maxAddress || strings.Contains(text, "%") {
		return netip.Addr{}, false
	}
	if a, err := netip.ParseAddr(text); err == nil {
		return a, true
	}
	if at, err := netip.ParseAddrPort(text); err == nil {
		return at.Addr(), true
	}
	inner, opened := strings.CutPrefix(text, "[")
	inner, closed := strings.CutSuffix(inner, "]")
	a, err := netip.ParseAddr(inner)
	return a, opened && closed && err == nil && a.Is6()
}

// scheme returns the scheme of the URL that the client called.
func (rules *Rules) scheme(r *http.Request, l Listener) string {
	if rules.trusts(peer(r.RemoteAddr), l) {
		if scheme := rules.Header.scheme(r.Header); scheme != "" {
			return scheme
		}
	}
	if r.TLS != nil {
		return "https"
	}
	return "http"
}

// scheme returns the scheme that the nearest proxy names, or "". It stands in the last element
// of Forwarded, or in the last of X-Forwarded-Proto, which accompanies X-Forwarded-For.
func (h Header) scheme(header http.Header) string {
	scheme := ""
	if h == Forwarded {
		_, element, _ := cutLast(strings.Join(header["Forwarded"], ","), ',')
		scheme = forwardedProto(element)
	} else {
		_, scheme, _ = cutLast(strings.Join(header["X-Forwarded-Proto"], ","), ',')
	}
	scheme = strings.ToLower(strings.Trim(scheme, " \t"))
	if scheme != "http" && scheme != "https" {
		return ""
	}
	return scheme
}

// forwardedProto returns the "proto" parameter of an element of Forwarded.
func forwardedProto(element string) string {
	for rest, more := element, true; more; {
		var pair string
		rest, pair, more = cutLast(rest, ';')
		name, value, _ := strings.Cut(strings.Trim(pair, " \t"), "=")
		if strings.EqualFold(name, "proto") {
			return unquote(value)
		}
	}
	return ""
}
