package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/onion"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// torIdleTimeout is how long a call through Tor may stand still, with the time in which Tor builds its circuits.
const torIdleTimeout = 2 * time.Minute

// ErrNoTor means that a call was to go through Tor, and Tor's SOCKS port is closed.
var ErrNoTor = errors.New("needs Tor")

// warnOfHideIP warns of a mistyped value, with which the rule stays on.
var warnOfHideIP = sync.OnceFunc(func() {
	if err := config.CheckEntered("HOLDMAIL_HIDE_IP", os.Getenv("HOLDMAIL_HIDE_IP")); err != nil {
		Warn("%v", err)
	}
})

// RuleFor returns the rule for the calls of a command. socks is the value of --socks, and onlyOnion says that the calls
// are those of an identity whose only outside address is an onion. Under torsocks, the settings have no say.
func RuleFor(socks string, onlyOnion bool, settings config.Config) outgoing.Rule {
	if proxy, under, _ := outgoing.UnderTorsocks(); under { // without a proxy, each call fails
		return TorsocksRule(cmp.Or(socks, proxy))
	}
	if onlyOnion {
		warnOfHideIP()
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

// ignoresHostsFile reports whether a host is called through Tor although the hosts file puts it in the own network.
func (p plainErrors) ignoresHostsFile(ctx context.Context, host string) bool {
	address := net.JoinHostPort(host, "443")
	return p.dialer.TakesTor(ctx, address) && !outgoing.Dialer{Rule: p.rule}.TakesTor(ctx, address)
}

// explain returns the error of a call through the proxy to a host.
func (p plainErrors) explain(err error, host string) error {
	step, _ := errors.AsType[*net.OpError](err)
	closed := step != nil && step.Op == "proxyconnect"
	reason, failed := egress.ExplainSOCKS(err)
	switch toOnion := onion.Is(host); {
	case closed && toOnion:
		return reworded{fmt.Errorf("an onion address %w, and %v: %s", ErrNoTor, step.Err, startTor), err}
	case failed && toOnion:
		return reworded{errors.New(strings.Replace(reason, "the onion service cannot be reached", "Tor does not find the service", 1)), err}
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
	case !toOnion && !p.rule.Always && (errors.Is(err, io.EOF) || outgoing.IsReset(err)):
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
