package alert

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/lan"
	"github.com/holdmail/holdmail/appliance/ipaddr"
	"github.com/holdmail/holdmail/appliance/notify"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	torTimeout  = time.Minute
	dialTimeout = 10 * time.Second
)

var (
	errNoProxy = errors.New("the call must go through Tor, and no Tor proxy is set")
	errPublic  = errors.New("a local name has a public address")
)

// caller calls one URL, directly or through Tor, and counts the results.
type caller struct {
	url      string
	what     string // that it sends, in the plural, for the log
	notifier *notify.Notifier
	log      *slog.Logger

	mu    sync.Mutex // guards calls
	calls status.Calls
}

// newCaller returns nil if address is "".
func newCaller(o Options, address, what string) *caller {
	if address == "" {
		return nil
	}
	c := &caller{url: address, what: what, log: o.Log}
	client := notify.LocalClient()
	transport := client.Transport.(*http.Transport)
	kind := status.KindOf(address)
	near := kind == status.LocalNetwork || kind == status.ThisMachine
	switch {
	case kind == status.Onion, o.OnlyTor && !near:
		c.calls.Tor, c.calls.NoProxy = true, o.TorProxy == ""
		transport.Proxy = http.ProxyURL(&url.URL{Scheme: "socks5h", Host: o.TorProxy, User: socksLogin(o, address, what)}) // it looks up the name
		client.Timeout = torTimeout
	case isMulticastName(address):
		transport.DialContext = (&lan.Dialer{Timeout: dialTimeout}).DialContext
	case o.OnlyTor:
		transport.DialContext = (&net.Dialer{Control: refusePublic}).DialContext
	case !near:
		transport.Proxy = o.Proxy
	}
	c.notifier = notify.New(notify.Options{Client: client})
	return c
}

// socksLogin returns the login that o.Proxy has for o.TorProxy. Without one, the calls get a login of their own, so that
// they share no circuit with other programs.
func socksLogin(o Options, address, what string) *url.Userinfo {
	if r, err := http.NewRequest(http.MethodGet, address, nil); err == nil && o.Proxy != nil {
		proxy, _ := o.Proxy(r) // nil after an error
		if proxy != nil && proxy.User != nil && net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), "1080")) == o.TorProxy {
			return proxy.User
		}
	}
	return url.UserPassword("holdmail", what)
}

func isMulticastName(address string) bool {
	u, err := url.Parse(address)
	return err == nil && strings.HasSuffix(strings.ToLower(u.Hostname()), ".local")
}

// refusePublic keeps a name that only looks local from revealing the address of this machine.
func refusePublic(_, address string, _ syscall.RawConn) error {
	if at, err := netip.ParseAddrPort(address); err != nil || ipaddr.Public(at.Addr()) {
		return errPublic
	}
	return nil
}

func (c *caller) post(ctx context.Context, now time.Time, text string) error {
	return c.call(ctx, now, func() error { return c.notifier.Post(ctx, c.url, text) })
}

// ping leaves a failure to the figures and the log: the next heartbeat is the retry.
func (c *caller) ping(ctx context.Context, now time.Time) {
	_ = c.call(ctx, now, func() error { return c.notifier.Ping(ctx, c.url) })
}

// call makes a request and counts it. It logs the first failure of a series.
func (c *caller) call(ctx context.Context, now time.Time, request func() error) error {
	err := errNoProxy
	if !c.status().NoProxy {
		err = request()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		c.calls.Sent, c.calls.LastSent, c.calls.Failing = c.calls.Sent+1, now, 0
	case ctx.Err() == nil:
		c.calls.Failed, c.calls.Failing, c.calls.Reason = c.calls.Failed+1, c.calls.Failing+1, err.Error()
		if c.calls.Failing == 1 {
			c.log.Warn(c.what+" cannot be sent, and are tried again", "cause", err)
		}
	}
	return err
}

// status returns nil for a nil caller.
func (c *caller) status() *status.Calls {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return new(c.calls)
}
