package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/status"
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
	for _, n := range d.nodes() {
		if party, err = d.askNode(ctx, n, id); err == nil {
			return party, nil
		}
		failed = decisive(failed, err)
	}
	if failed != nil {
		return party, failed
	}
	text := fmt.Sprintf("holdmail does not look up a did:%s itself: name a node that knows this method with --gatekeeper URL", id.Method())
	if id.Method() == "cid" {
		text = "a did:cid needs an Archon node, and no relay of yours is known that could have one: name a node with --gatekeeper URL"
	}
	return party, missingNode{reworded{text: text}}
}

// decisive chooses which of two lookup errors decides whether to retry. The second node is only a guess, so the first
// error wins, unless it is nil or says that the relay has no node. If the second node is then unreachable, the message
// still blames the missing node.
func decisive(first, second error) error {
	switch {
	case first == nil:
		return second
	case !errors.Is(first, errors.ErrUnsupported):
		return first
	case errors.Is(second, resolve.ErrUnreachable):
		return missingNode{reworded{fmt.Sprintf("%v (none works at the default address, %s, either)", first, usualGatekeeper), second}}
	}
	return second
}

// nodes returns the places to ask, in order.
func (d Directory) nodes() (nodes []node) {
	switch {
	case d.Gatekeeper != "":
		return []node{{url: d.Gatekeeper}}
	case d.settings.Gatekeeper != usualGatekeeper && d.settings.Gatekeeper != "":
		return []node{{url: d.settings.Gatekeeper}}
	}
	if len(d.Own) > 0 {
		nodes = append(nodes, node{url: d.Own[0], isRelay: true})
	} else if local, err := (cli.RelayFlags{}).Address(); d.hasRelay && err == nil {
		nodes = append(nodes, node{url: local, isRelay: true})
	}
	if d.hasRelay {
		nodes = append(nodes, node{url: usualGatekeeper})
	}
	return nodes
}

// askNode looks up id at one place. A relay answers lookups at its root, which a proxy may have moved below a path.
func (d Directory) askNode(ctx context.Context, n node, id did.ID) (did.Party, error) {
	relay, _ := cli.CutPersona(n.url)
	belowPath := strings.TrimSuffix(strings.TrimRight(relay, "/"), usualPath)
	if u, err := url.Parse(n.url); err == nil && n.isRelay {
		n.url = u.Scheme + "://" + u.Host
	}
	var answer lookupAnswer
	party, err := d.ask(ctx, n.url, id, &answer)
	if n.isRelay && belowPath != n.url && answer.status != 0 && err != nil {
		var second lookupAnswer
		found, errBelow := d.ask(ctx, belowPath, id, &second)
		if second.status == http.StatusOK || second.status >= http.StatusInternalServerError && errors.Is(err, resolve.ErrUnreachable) {
			party, err, answer = found, errBelow, second
		}
	}
	if err != nil {
		return party, n.explain(id, err, &answer)
	}
	return party, nil
}

func (d Directory) ask(ctx context.Context, address string, id did.ID, answer *lookupAnswer) (did.Party, error) {
	if rule := d.RuleFor(address); rule.OnlyTor && d.socks == "" && status.IsPlainOutside(address) {
		const why = "since an exit of Tor could forge a key in plain http: use https"
		if !rule.Torsocks {
			d.Notify.Warn("%s is called without Tor and learns your IP address, %s", address, why)
			d.onlyOnion = false
		} else if d.dialer(address).TakesTor(ctx, net.JoinHostPort(cli.HostOf(address), "80")) && !d.IsHere(ctx, address) {
			return did.Party{}, errors.New("torsocks has asked for Tor, and the node is not asked that way, " + why)
		}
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
	answer.next = way.HTTP.Transport
	gatekeeper.Through(answer)
	party, err := resolve.Parties{Gatekeeper: gatekeeper, Timeout: rule.Extend(lookupTimeout)}.Party(ctx, id)
	if errors.Is(err, resolve.ErrUnreachable) && !rule.Always && rule.NeedsTor(cli.HostOf(address)) {
		err = fmt.Errorf("%w (%s)", err, rule.Advice())
	}
	return party, err
}

// Get implements resolve.Getter, under the rules of Foreign.
func (d Directory) Get(ctx context.Context, from safehttp.Endpoint, mediaTypes string, accept func(document []byte) error) error {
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
		return &safehttp.Failure{Party: safehttp.Relay, Status: res.StatusCode, Message: fmt.Sprint("its host answered ", res.StatusCode)}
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
	return errors.Is(err, resolve.ErrUnreachable) && !isForbidden && !errors.Is(err, errors.ErrUnsupported) // a retry cannot fix a relay without a node
}
