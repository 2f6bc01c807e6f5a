package torhost

import (
	"errors"
	"net"
	"strings"
	"syscall"
)

// These addresses are reserved for documentation.
const (
	anyIPv4 = "192.0.2.1:9"
	anyIPv6 = "[2001:db8::1]:9"
)

// Offline reports whether this machine has no route to the internet. It sends nothing.
func Offline() bool { return unreachable(anyIPv4) && unreachable(anyIPv6) }

// IPv6Only reports whether this machine has a route to the internet for IPv6, and none for IPv4. It sends nothing.
func IPv6Only() bool { return unreachable(anyIPv4) && !unreachable(anyIPv6) }

// unreachable reports whether there is no route to an address. Connecting a UDP socket only looks the
// route up.
func unreachable(address string) bool {
	conn, err := net.Dial("udp", address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT)
}

// Progress returns how far Tor has connected to its network, according to its log, such as "45%
// (requesting_descriptors)", or "" if the log does not say it.
func Progress(log string) (progress string) {
	for line := range strings.Lines(log) {
		if _, rest, ok := strings.Cut(line, "Bootstrapped "); ok {
			progress, _, _ = strings.Cut(strings.TrimSpace(rest), ":")
		}
	}
	return progress
}
