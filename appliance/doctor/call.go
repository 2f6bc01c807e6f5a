package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/lan"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	connectTimeout = 15 * time.Second // to find a name and connect
	reachTimeout   = 20 * time.Second // for the whole call
	onionTimeout   = 45 * time.Second // for the whole call through Tor, which must first build circuits
	maxHealth      = 4 << 10          // bytes of an answer that are read
)

// callRelay asks for /health at an address. self says whether the relay of s has answered, and is nil if the answer
// does not say. A relay that takes no mail answers too.
func callRelay(ctx context.Context, s status.Snapshot, a status.Address) (self *bool, err error) {
	self, err = askHealth(ctx, s, a, "")
	if err != nil && isListener(s, a) && !isDialError(err) && ctx.Err() == nil {
		// The listener may demand the PROXY protocol.
		if self, err := askHealth(ctx, s, a, "PROXY UNKNOWN\r\n"); err == nil {
			return self, nil
		}
	}
	return self, err
}

// isListener reports whether an address should lead straight to a listener of the relay.
func isListener(s status.Snapshot, a status.Address) bool {
	u, err := url.Parse(a.URL)
	return a.Kind == status.UnixSocket || err == nil && a.URL != s.Endpoint && strings.HasSuffix(s.Address, ":"+u.Port())
}

// askHealth makes one call, on a connection that begins with preamble.
func askHealth(ctx context.Context, s status.Snapshot, a status.Address, preamble string) (self *bool, err error) {
	relay, err := clientFor(s, a, preamble)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, relay.URL()+"/health?instance="+url.QueryEscape(s.Instance), nil)
	if err != nil {
		return nil, err
	}
	res, err := relay.HTTP.Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, failed.Err
	} else if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxHealth)) // the status stands if the body breaks off
	var health struct{ Ready, Self *bool }
	isHealth := json.Unmarshal(body, &health) == nil && health.Ready != nil
	if !isHealth || res.StatusCode != http.StatusOK && res.StatusCode != http.StatusServiceUnavailable {
		return nil, wrongAnswer{res, body}
	}
	return health.Self, nil
}

// clientFor returns a client for one call to an address.
func clientFor(s status.Snapshot, a status.Address, preamble string) (*client.Client, error) {
	base := a.URL
	if a.Kind == status.UnixSocket {
		base = "http://localhost"
	}
	relay, err := client.New(base)
	if err != nil {
		return nil, err
	}
	relay.HTTP.Timeout = reachTimeout
	if a.Kind == status.Onion {
		if err := relay.Through(s.Tor.Proxy); err != nil {
			return nil, err
		}
		relay.HTTP.Timeout = onionTimeout
	}
	transport := relay.HTTP.Transport.(*http.Transport)
	transport.DisableKeepAlives = true
	if isListener(s, a) {
		transport.Proxy = nil
	}
	transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
		conn, err := dialAddress(ctx, a, address)
		if err == nil && preamble != "" {
			_, _ = io.WriteString(conn, preamble) // the request then fails too
		}
		return conn, err
	}
	return relay, nil
}

// dialAddress connects to the socket of a, or else to hostPort.
func dialAddress(ctx context.Context, a status.Address, hostPort string) (net.Conn, error) {
	if a.Kind == status.UnixSocket {
		return (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "unix", a.URL)
	}
	if strings.HasSuffix(strings.ToLower(hostOf(a)), ".local") {
		return (&lan.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", hostPort)
	}
	return (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", hostPort)
}

// wrongAnswer is an answer that a relay does not give.
type wrongAnswer struct {
	response *http.Response
	body     []byte
}

// Error returns the status alone, because the body is not trusted.
func (a wrongAnswer) Error() string { return fmt.Sprint("the server answered ", a.response.StatusCode) }

// Answer implements answerError.
func (a wrongAnswer) Answer() (*http.Response, []byte) { return a.response, a.body }
