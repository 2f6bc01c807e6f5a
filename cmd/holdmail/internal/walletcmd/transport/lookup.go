package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/resolve"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

const (
	maxDocument   = 128 << 10        // bytes
	lookupTimeout = 15 * time.Second // without Tor
	// usualGatekeeper is the default Gatekeeper of a relay.
	usualGatekeeper = "http://localhost:4224"
)

// Directory looks up the DIDs that do not contain their documents.
type Directory struct {
	Network
	Gatekeeper string   // the URL that the user has chosen, or ""
	Own        []string // the user's relays
	Private    bool     // allows a did:web in the user's network
}

// Party returns the keys and routes of a DID. It asks the host of a did:web. For other methods it asks the Gatekeeper
// that the user or the settings name, or else the user's first relay, which passes the call on to its node.
func (d Directory) Party(ctx context.Context, id did.ID) (did.Party, error) {
	anyHost := d.RuleFor("https://host.invalid")
	party, err := resolve.Parties{Web: d, Timeout: anyHost.Extend(lookupTimeout)}.Party(ctx, id)
	if !errors.Is(err, resolve.ErrNotAsked) {
		return party, err
	}
	var failed error
	for _, address := range d.gatekeepers() {
		if party, err = d.ask(ctx, address, id); err == nil {
			return party, nil
		}
		failed = decisive(failed, fmt.Errorf("%w, according to %s: --gatekeeper names another", err, address))
	}
	return party, cmp.Or(failed, fmt.Errorf("a did:%s needs a Gatekeeper: name one with --gatekeeper", id.Method()))
}

// decisive returns the error that says whether a lookup may work later. That is the first, unless it is nil or from a
// relay without a node: the second Gatekeeper is only a guess.
func decisive(first, second error) error {
	if first == nil || errors.Is(first, errors.ErrUnsupported) {
		return second
	}
	return first
}

// gatekeepers returns the URLs to ask, in order.
func (d Directory) gatekeepers() (addresses []string) {
	switch {
	case d.Gatekeeper != "":
		return []string{d.Gatekeeper}
	case d.settings.Gatekeeper != usualGatekeeper && d.settings.Gatekeeper != "":
		return []string{d.settings.Gatekeeper}
	}
	if len(d.Own) > 0 {
		if u, err := url.Parse(d.Own[0]); err == nil {
			addresses = append(addresses, u.Scheme+"://"+u.Host)
		}
	}
	if d.hasRelay {
		addresses = append(addresses, usualGatekeeper)
	}
	return addresses
}

func (d Directory) ask(ctx context.Context, address string, id did.ID) (did.Party, error) {
	if d.RuleFor(address).OnlyTor && d.socks == "" && isPlainOutside(address) {
		cli.Warn("%s is called without Tor and learns your IP address, since an exit of Tor could forge a key in plain http: use https", address)
		d.onlyOnion = false
	}
	rule := d.RuleFor(address)
	way, err := d.Relay(ctx, address)
	if err != nil {
		return did.Party{}, err
	}
	gatekeeper, err := resolve.NewGatekeeper(way.URL())
	if err != nil {
		return did.Party{}, err
	}
	defer gatekeeper.Close()
	gatekeeper.Follow(rule)
	gatekeeper.Through(way.HTTP.Transport)
	party, err := resolve.Parties{Gatekeeper: gatekeeper, Timeout: rule.Extend(lookupTimeout)}.Party(ctx, id)
	if errors.Is(err, resolve.ErrUnreachable) && !rule.Always && rule.NeedsTor(cli.HostOf(address)) {
		err = fmt.Errorf("%w (%s)", err, cli.AllowDirect)
	}
	return party, err
}

// isPlainOutside reports whether a URL is on the Internet, and has no TLS.
func isPlainOutside(address string) bool {
	return IsAtHome(address) && !status.KindOf(address).IsNear()
}

// Get implements resolve.Getter, under the rules of Foreign.
func (d Directory) Get(ctx context.Context, from egress.Endpoint, mediaTypes string, accept func(document []byte) error) error {
	host, err := d.Foreign(from.String(), d.Private)
	if err != nil {
		return err
	}
	defer host.HTTP.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, from.String(), nil)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", mediaTypes)
	res, err := host.HTTP.Do(req)
	if reason, ok := errors.AsType[forbidden](err); ok {
		return reason
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err
	}
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return &egress.Failure{Party: egress.Relay, Status: res.StatusCode, Message: fmt.Sprint("its host answered ", res.StatusCode)}
	}
	document, err := io.ReadAll(http.MaxBytesReader(nil, res.Body, maxDocument))
	if err != nil {
		return fmt.Errorf("reading its document: %w", err)
	}
	return accept(document)
}

// MayWorkLater reports whether another call of Party may succeed after err.
func MayWorkLater(err error) bool {
	_, isForbidden := errors.AsType[forbidden](err)
	return errors.Is(err, resolve.ErrUnreachable) && !isForbidden && !errors.Is(err, errors.ErrUnsupported) // no relay gets a node by waiting
}
