package relaydoctor

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/notify"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	connectTimeout = 15 * time.Second // the time to look up a name and connect
	reachTimeout   = 20 * time.Second // the time for the whole call
	maxHealth      = 4 << 10          // bytes of an answer that are read
)

// callRelay asks for /health at an address. self says whether the relay of s has answered, and is nil if the answer
// does not say. A relay that takes no mail answers too.
func callRelay(ctx context.Context, s status.Snapshot, a status.Address) (self *bool, err error) {
	self, err = askHealth(ctx, s, a, "")
	if err != nil && isListener(s, a) && !doctor.IsDialError(err) && ctx.Err() == nil {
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

// answer is what a relay says to a check, or to a call of /health that it does not know as one.
type answer struct {
	Check       string // names the call, so that no cache and no other route can give the answer
	Ready, Self *bool
}

// askHealth calls an address, on connections that begin with preamble.
func askHealth(ctx context.Context, s status.Snapshot, a status.Address, preamble string) (self *bool, err error) {
	health := strings.TrimRight(a.URL, "/") + "/health"
	if a.Kind == status.UnixSocket {
		health = "http://localhost/health"
	}
	client, check := clientFor(s, a, preamble), rand.Text()
	res, body, err := send(ctx, client, http.MethodGet, health+"?instance="+url.QueryEscape(s.Instance)+"&check="+check)
	if err != nil {
		return nil, err
	}
	var said answer
	isJSON := json.Unmarshal(body, &said) == nil
	switch {
	case isJSON && said.Check == check && said.Self != nil:
		return said.Self, nil
	case !isJSON || said.Ready == nil || res.StatusCode != http.StatusOK && res.StatusCode != http.StatusServiceUnavailable:
		return nil, wrongAnswer{res, body}
	case said.Self != nil && !*said.Self:
		return said.Self, nil
	}
	// Many programs say that they are ready. So does the relay, if a proxy has dropped the query.
	self, err = askByPath(ctx, client, health+"/"+s.Instance, "health")
	if err != nil && said.Self == nil && isRelays(res) && !isRelaysError(err) {
		return nil, nil // the proxy passes on neither the query nor that path
	}
	if code := doctor.StatusOf(err); code != 0 && code != http.StatusTooManyRequests {
		return nil, wrongAnswer{res, body}
	}
	return self, err
}

// isRelays reports whether a response has the headers of some holdmail relay.
func isRelays(res *http.Response) bool {
	return res.Header.Get("Holdmail-Upload-Limit") != "" || strings.Contains(res.Header.Get("Access-Control-Expose-Headers"), "Holdmail-")
}

// isRelaysError reports whether err is a wrong answer of some holdmail relay.
func isRelaysError(err error) bool {
	wrong, ok := errors.AsType[wrongAnswer](err)
	return ok && isRelays(wrong.response)
}

// askByPath makes a check whose URL ends in the name of the instance. It accepts only the answer of the named route, and
// then self is not nil.
func askByPath(ctx context.Context, client *http.Client, address, route string) (self *bool, err error) {
	res, body, err := send(ctx, client, http.MethodPost, address)
	if err != nil {
		return nil, err
	}
	var said answer
	if json.Unmarshal(body, &said) != nil || said.Check != route || said.Self == nil {
		return nil, wrongAnswer{res, body}
	}
	return said.Self, nil
}

// send makes a request without a body. It returns the response, and the start of its body.
func send(ctx context.Context, client *http.Client, method, address string) (*http.Response, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, nil)
	if err != nil {
		return nil, nil, err
	}
	res, err := client.Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, nil, failed.Err
	} else if err != nil {
		return nil, nil, err
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxHealth)) // the status stands if the body breaks off
	return res, body, nil
}

// clientFor returns a client that makes a new connection for each call to an address.
func clientFor(s status.Snapshot, a status.Address, preamble string) *http.Client {
	d := outgoing.Dialer{Timeout: connectTimeout, Neighbours: strings.HasSuffix(strings.ToLower(hostOf(a)), ".local")}
	timeout := reachTimeout
	if a.Kind == status.Onion {
		d.TorProxy, timeout = s.Tor.Proxy, outgoing.TorTimeout
	}
	transport := outgoing.Over(func(ctx context.Context, network, address string) (net.Conn, error) {
		if a.Kind == status.UnixSocket {
			network, address = "unix", a.URL
		}
		conn, err := d.DialContext(ctx, network, address)
		if err == nil && preamble != "" {
			_, _ = io.WriteString(conn, preamble) // the request then fails too
		}
		return conn, err
	})
	if !isListener(s, a) {
		d.Proxy = http.ProxyFromEnvironment
		transport = d.Transport()
	}
	transport.DisableKeepAlives = true
	transport.ForceAttemptHTTP2 = true
	return notify.WithoutRedirects(&http.Client{Transport: transport, Timeout: timeout})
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
