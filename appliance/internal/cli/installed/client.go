package installed

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// askTimeout is how long a running relay may take to answer a first call.
const askTimeout = 2 * time.Second

// Client returns a client for Config.LocalURL. With HTTPS, it connects to the relay's port on this machine if the port
// is open, since many routers do not let a machine reach its own public address. It then does not verify the
// certificate, and trusts the local port as plain HTTP does.
func Client(c config.Config) (*client.Client, error) {
	relay, _, err := ClientAndAddress(c)
	return relay, err
}

// ClientAndAddress is like Client, and also returns the URL that the client really calls.
func ClientAndAddress(c config.Config) (relay *client.Client, called string, err error) {
	relay, err = client.New(c.LocalURL())
	if err != nil {
		return nil, c.LocalURL(), err
	}
	relay.Installation = AdviceAt("")
	port := LocalPort(c)
	if !c.HTTPS.On() || c.ProxyProtocol || !strings.HasPrefix(c.LocalURL(), "https:") || !isOpenHere(port) {
		return relay, c.LocalURL(), nil
	}
	relay.HTTP.Transport = TransportTo(port)
	return relay, "https://" + port, nil
}

// TransportTo returns a transport that leads to a port of this machine, whatever a URL says. It does not verify the
// certificate there.
func TransportTo(port string) *http.Transport {
	t := outgoing.Over(func(ctx context.Context, network, _ string) (net.Conn, error) {
		return outgoing.Dialer{}.DialContext(ctx, network, port)
	})
	t.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
	t.TLSHandshakeTimeout = askTimeout
	t.ForceAttemptHTTP2 = true
	return t
}

// isOpenHere reports whether a port accepts connections, and is on this machine. A connection from a machine to one of
// its own addresses has that address at both ends.
func isOpenHere(port string) bool {
	if (outgoing.Dialer{}).TakesTor(context.Background(), port) {
		return false // the connection would end at Tor's port
	}
	probe, err := outgoing.Dialer{Timeout: askTimeout}.DialContext(context.Background(), "tcp", port)
	if err != nil {
		return false
	}
	defer probe.Close()
	local, remote := probe.LocalAddr().(*net.TCPAddr).IP, probe.RemoteAddr().(*net.TCPAddr).IP
	return local.Equal(remote) || remote.IsLoopback()
}

// LocalPort returns the address and the port at which this machine reaches its relay.
func LocalPort(c config.Config) string {
	c.HTTPS = config.HTTPS{} // with HTTPS, LocalURL may return the public name
	return strings.TrimPrefix(c.LocalURL(), "http://")
}

// AdviceAt is the URL of a relay. It puts off HowAt, which would cost each call, until an error needs advice.
type AdviceAt string

// Command is that of the relay's installation.
func (url AdviceAt) Command(args string) string { return HowAt(string(url)).Command(args) }
