package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/torsocks"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/network/neterr"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// RelayFlags are the flags of all commands that call a relay.
type RelayFlags struct {
	URL   string `arg:"" optional:"" relay:"" help:"URL of the relay${defaultIsHere}."`
	Socks string `placeholder:"HOST:PORT" help:"SOCKS5 proxy for calls to the relay. Without it, an onion address is called through Tor."`

	OnlyOnion bool `kong:"-"` // the calls are those of an identity whose only outside address is an onion
}

// Address returns the URL of the relay. Without a URL argument, it is the relay on this machine.
func (f RelayFlags) Address() (string, error) {
	if f.URL != "" {
		return f.URL, nil
	}
	local, err := relayHere()
	return local.LocalURL(), err
}

// Client returns a client for the relay.
func (f RelayFlags) Client() (*client.Client, error) {
	address := f.URL
	if address == "" {
		local, err := relayHere()
		if err != nil {
			return nil, err
		}
		if f.Socks == "" {
			return installed.Client(local)
		}
		address = local.LocalURL()
	}
	if f.Socks != "" && spelling.CheckHostPort(f.Socks) != nil {
		return nil, errors.New("a SOCKS proxy is an address and a port, such as 127.0.0.1:9050")
	}
	settings, _ := installed.OutboundSettings()
	d := outgoing.Dialer{Rule: RuleFor(f.Socks, f.OnlyOnion, settings, Warn), Proxy: http.ProxyFromEnvironment}
	d.Always = f.Socks != ""
	if IsOnion(address) && !d.OnlyTor && hasProxy(address) && !d.HasTor(context.Background(), HostOf(address)) {
		return client.New(address) // an HTTP proxy, such as Privoxy, may lead to a Tor elsewhere
	}
	return Connect(address, d)
}

// torIdleTimeout is how long a call through Tor may stand still, with the time in which Tor builds its circuits.
const torIdleTimeout = 2 * time.Minute

// ErrNoTor means that a call was to go through Tor, and Tor's SOCKS port is closed.
var ErrNoTor = errors.New("needs Tor")

// checkedHideIP has the values of HOLDMAIL_HIDE_IP that RuleFor has checked.
var checkedHideIP sync.Map

// RuleFor returns the rule for the calls of a command. socks is the value of --socks, and onlyOnion says that the calls
// are those of an identity whose only outside address is an onion. Under torsocks, the settings have no say. It calls
// warn once for a mistyped HOLDMAIL_HIDE_IP, with which the rule stays on.
func RuleFor(socks string, onlyOnion bool, settings config.Config, warn func(format string, args ...any)) outgoing.Rule {
	if proxy, under, _ := torsocks.Address(); under { // without a proxy, each call fails
		return TorsocksRule(cmp.Or(socks, proxy))
	}
	if onlyOnion {
		value := os.Getenv("HOLDMAIL_HIDE_IP")
		if _, checked := checkedHideIP.LoadOrStore(value, true); !checked {
			if err := config.CheckEntered("HOLDMAIL_HIDE_IP", value); err != nil {
				warn("%v", err)
			}
		}
	}
	return outgoing.Rule{TorProxy: cmp.Or(socks, settings.TorProxy), FindTor: true, OnlyTor: onlyOnion && !settings.ShowIP}
}

// TorsocksRule returns the rule for calls for which torsocks has asked for Tor at a proxy.
func TorsocksRule(proxy string) outgoing.Rule {
	return outgoing.Rule{TorProxy: proxy, OnlyTor: true, Torsocks: true}
}

// Connect returns a client for the relay at an address, whose connections d makes. It puts the errors of Tor into words.
func Connect(address string, d outgoing.Dialer) (*client.Client, error) {
	d.Always = d.Always || IsOnion(address)
	relay, err := client.NewWith(address, d)
	if err != nil {
		return nil, err
	}
	relay.Installation = installed.AdviceAt(address)
	if d.NeedsTor(HostOf(address)) {
		relay.IdleTimeout = torIdleTimeout
	}
	relay.HTTP.Transport = plainErrors{&http.Client{Transport: relay.HTTP.Transport}, d.Rule, d}
	return relay, nil
}

// plainErrors is a transport that puts the errors of a proxy into words.
type plainErrors struct {
	*http.Client
	rule   outgoing.Rule
	dialer outgoing.Dialer
}

// RoundTrip implements http.RoundTripper.
func (p plainErrors) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := p.Transport.RoundTrip(r)
	if host := r.URL.Hostname(); err != nil && r.Context().Err() == nil && p.rule.NeedsTor(host) {
		err = p.explain(err, host)
		if p.ignoresHostsFile(r.Context(), host) {
			err = fmt.Errorf("%w; its line in the hosts file counts only with --private, since a DID names the host", err)
		}
	}
	return res, err
}

// ignoresHostsFile reports whether a host is called through Tor although the hosts file puts it on the local network.
func (p plainErrors) ignoresHostsFile(ctx context.Context, host string) bool {
	address := net.JoinHostPort(host, "443")
	return p.dialer.TakesTor(ctx, address) && !outgoing.Dialer{Rule: p.rule}.TakesTor(ctx, address)
}

// explain returns the error of a call through the proxy to a host.
func (p plainErrors) explain(err error, host string) error {
	step, _ := errors.AsType[*net.OpError](err)
	closed := step != nil && step.Op == "proxyconnect"
	reason, failed := safehttp.ExplainSOCKS(err)
	switch toOnion := onion.Is(host); {
	case closed && toOnion:
		return reworded{fmt.Errorf("an onion address %w, and %v: %s", ErrNoTor, step.Err, startTor), err}
	case failed && toOnion:
		return reworded{errors.New(strings.Replace(reason, safehttp.OnionUnreachable, "Tor does not find the service", 1)), err}
	case closed && p.rule.Always:
		return reworded{fmt.Errorf("no SOCKS proxy listens at %s", p.rule.TorProxy), err}
	case failed && p.rule.Always:
		return reworded{errors.New("the SOCKS proxy gets no connection to it"), err}
	case closed && p.rule.Torsocks:
		return reworded{fmt.Errorf("torsocks was used, so the call %w, and %v: %s", ErrNoTor, step.Err, startTor), err}
	case closed:
		return reworded{fmt.Errorf("your address is an onion, so the call %w, and %v: %s; %s", ErrNoTor, step.Err, startTor, p.rule.Advice()), err}
	case failed:
		return reworded{errors.New("there is no connection to it through Tor; " + p.rule.Advice()), err}
	case !toOnion && !p.rule.Always && (errors.Is(err, io.EOF) || neterr.IsReset(err)):
		return fmt.Errorf("%w, perhaps because it refuses Tor; %s", err, p.rule.Advice())
	}
	return err
}

// ProxyOutage returns the part of err which says that Tor or another proxy cannot be reached, or nil if err has another cause.
func ProxyOutage(err error) error {
	step, ok := errors.AsType[*net.OpError](err)
	if !ok || step.Op != "proxyconnect" {
		return nil
	}
	if plain, ok := errors.AsType[reworded](err); ok {
		return plain
	}
	return fmt.Errorf("the proxy, such as Tor, cannot be reached: %w", step.Err)
}

// reworded is an error with other words than its cause.
type reworded struct{ words, cause error }

func (r reworded) Error() string { return r.words.Error() }

func (r reworded) Unwrap() []error { return []error{r.words, r.cause} }

// IsHTTP reports whether address is a URL with a host, for HTTP with or without TLS.
func IsHTTP(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
}

// IsOnion reports whether the host of a URL is an onion name.
func IsOnion(address string) bool {
	u, err := url.Parse(address)
	return err == nil && onion.Is(u.Hostname())
}

// CompleteOnion puts http:// before an onion name, which may have a port and a path. It returns any other text as it is.
func CompleteOnion(typed string) string {
	if plain := "http://" + strings.TrimSpace(typed); !strings.Contains(typed, "://") && !strings.Contains(typed, "@") && IsOnion(plain) {
		return plain
	}
	return typed
}

// HostOf returns the host of a URL in lower case, without the port.
func HostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
}

// IsThisMachine reports whether host is a loopback address.
func IsThisMachine(host string) bool {
	a, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && a.Unmap().IsLoopback()
}

// hasProxy reports whether the environment sets a proxy for a URL.
func hasProxy(address string) bool {
	r, err := http.NewRequest(http.MethodGet, address, nil)
	if err != nil {
		return false
	}
	proxy, err := http.ProxyFromEnvironment(r)
	return err == nil && proxy != nil
}
