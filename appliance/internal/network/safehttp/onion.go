package safehttp

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// dialOnion connects to an onion service through the proxy. The proxy looks up the
// name, so this machine sends no DNS query for it.
func (c *Courier) dialOnion(ctx context.Context, to Endpoint) (net.Conn, error) {
	if c.options.Proxy == "" {
		return nil, failed(Proxy, "onion endpoint requires a Tor proxy (set ARCHON_DIDCOMM_TOR_PROXY)", nil)
	}
	// A proxy other than Tor could send a DNS query for a name that is not valid.
	if !onion.ValidHost(to.Host) {
		return nil, notEndpoint("its host is not a valid onion name: want 56 characters and .onion, with the right checksum")
	}
	return c.dialTor(ctx, to)
}

func (c *Courier) dialTor(ctx context.Context, to Endpoint) (net.Conn, error) {
	// Tor uses separate circuits for different credentials (IsolateSOCKSAuth, on by
	// default).
	d := outgoing.Dialer{TorProxy: c.options.Proxy, Always: true, Login: url.UserPassword("holdmail", c.circuit(to.Host))}
	conn, err := d.DialContext(ctx, "tcp", to.address())
	if err != nil {
		return nil, proxyFailure(err)
	}
	return conn, nil
}

// CallDirectly follows the cause of a failed call through Tor, if a direct call might work.
const CallDirectly = "; HOLDMAIL_HIDE_IP=off at this relay calls it without Tor"

// exitFailure returns the error of a call through Tor to a host that is no onion service. If a direct call might work, it
// says how to allow one.
func exitFailure(err error) error {
	f, ok := errors.AsType[*Failure](err)
	switch {
	case !ok:
		return err
	case f.Party == Proxy:
		f.Message = strings.Replace(f.Message, onionProxy, "the Tor proxy", 1)
	case f.Party == Onion:
		f.Party, f.Message = Host, "Tor gets no connection to the endpoint's host"
	case f.Status != http.StatusForbidden || f.ByRelay:
		return err
	}
	f.Message += CallDirectly
	f.ByExit = true
	return err
}

// onionProxy names the proxy in the text of a Failure.
const onionProxy = "the proxy for onion services"

// proxyFailure explains an error of a connection through the proxy.
func proxyFailure(err error) *Failure {
	if step, ok := errors.AsType[*net.OpError](err); ok {
		err = step.Err // the outer error contains the onion name, which must not be logged
		if step.Op == "proxyconnect" && timedOut(err) {
			return failed(Proxy, onionProxy+" did not answer in time", err)
		} else if step.Op == "proxyconnect" {
			return failed(Proxy, onionProxy+" cannot be reached", err)
		}
	}
	if code, ok := replyCode(err); ok {
		party, message := explainReply(code)
		return failed(party, message, err)
	}
	switch {
	case timedOut(err):
		return failed(Onion, "the onion service was not reached in time", err)
	case strings.Contains(err.Error(), "authentication"):
		return failed(Proxy, onionProxy+" refused: it wants another authentication", err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return failed(Proxy, onionProxy+" hung up before it answered", err)
	}
	return failed(Proxy, onionProxy+" does not speak SOCKS5 as it should", err)
}

// replyCode returns the SOCKS reply code in an error of the library. The library gives
// it as text only: the text of RFC 1928, or the number of an unknown code.
func replyCode(err error) (code byte, ok bool) {
	_, reply, ok := strings.Cut(err.Error(), "unknown error ")
	if !ok {
		return 0, false
	}
	if digits, isNumber := strings.CutPrefix(reply, "unknown code: "); isNumber {
		n, err := strconv.ParseUint(digits, 10, 8)
		return byte(n), err == nil
	}
	for i, text := range []string{
		"general SOCKS server failure", "connection not allowed by ruleset", "network unreachable", "host unreachable",
		"connection refused", "TTL expired", "command not supported", "address type not supported",
	} {
		if reply == text {
			return byte(i + 1), true
		}
	}
	return 0, false
}

// explainReply explains a SOCKS reply code. Codes up to 8 are from RFC 1928. The
// others are from Tor's proposal 304, for a SocksPort with the flag ExtendedErrors.
func explainReply(code byte) (Party, string) {
	const service, refused = OnionUnreachable, onionProxy + " refused"
	switch code {
	case 0x01:
		return Onion, service + ": the proxy does not say why"
	case 0x02:
		return Proxy, refused + ": its rules forbid the connection"
	case 0x03, 0x04:
		return Onion, service
	case 0x05:
		return Onion, "the onion service refused the connection"
	case 0x06:
		return Onion, "the onion service did not take a connection in time"
	case 0x07:
		return Proxy, refused + ": it makes no connections"
	case 0x08:
		return Proxy, refused + ": it takes no names"
	case 0xF0:
		return Onion, service + ": its descriptor was not found, it may be down"
	case 0xF1:
		return Onion, service + ": its descriptor is not valid"
	case 0xF2:
		return Onion, service + ": the introduction failed"
	case 0xF3:
		return Onion, service + ": the rendezvous failed"
	case 0xF4:
		return Onion, service + ": it wants a client authorization, and the proxy has none"
	case 0xF5:
		return Onion, service + ": it does not take the proxy's client authorization"
	case 0xF6:
		return Onion, service + ": its name is not valid"
	case 0xF7:
		return Onion, service + ": the introduction timed out"
	}
	return Proxy, refused + ": it answered with the code " + strconv.Itoa(int(code))
}
