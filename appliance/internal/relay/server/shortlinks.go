package server

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/invitation"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/onionprivacy"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit"
)

// ShortLinks returns the short link of a listed owner who has a name. If a proxy may pass on only the base path, a second
// link has that path. The error says why the settings give the owner no form.
func ShortLinks(c config.Config, owner did.ID, name string) ([]string, error) {
	endpoints, err := owner.FormEndpoints()
	switch {
	case err != nil:
		return nil, err
	case c.NoForm:
		return nil, errors.New("HOLDMAIL_FORM is off")
	case c.Endpoint() == "":
		return nil, errors.New("the relay's settings have no public URL or onion name")
	}
	targets := invitation.Targets(rootsOf(c), endpoints)
	if len(targets) == 0 {
		return nil, fmt.Errorf("the DID leads browsers to %s, and this relay is %s", endpoints[0], c.Endpoint())
	}
	root := targets[0].Root
	links := []string{root + invitation.ShortPath + name}
	if c.BasePath != "" && !servesItself(c, targets[0]) {
		links = append(links, root+c.BasePath+invitation.ShortPath+name)
	}
	return links, nil
}

// servesItself reports whether the settings show that no proxy chooses among the paths at an address.
func servesItself(c config.Config, t invitation.Target) bool {
	switch {
	case status.KindOf(t.Root) == status.Onion:
		return t.Root == "http://"+c.OnionName
	case len(c.HTTPS.Domains) > 0:
		return slices.Contains(c.HTTPS.Domains, t.Host)
	}
	return c.HTTPS.On() && len(c.TrustedProxies) == 0
}

// rootsOf returns the URLs that the settings give a relay, without the base path, and without those of some kinds.
func rootsOf(c config.Config, except ...status.AddressKind) (roots []string) {
	onion := config.Config{OnionName: c.OnionName, BasePath: c.BasePath}
	for _, endpoint := range slices.Concat([]string{c.Endpoint()}, c.FurtherEndpoints(), []string{onion.Endpoint()}) {
		if endpoint != "" && !slices.Contains(except, status.KindOf(endpoint)) {
			roots = append(roots, strings.TrimSuffix(endpoint, c.BasePath))
		}
	}
	return roots
}

// shortLinks leads each visitor only to the addresses that the visitor's side may learn.
func (a *Appliance) shortLinks(charge api.Charger) http.Handler {
	c := a.config
	leadingTo := func(roots []string) http.Handler {
		links := invitation.ShortLinks{Form: a.newForm(), BasePath: c.BasePath, Roots: roots, Owner: a.namedOwner}
		return api.Handle(api.Route{Path: invitation.ShortPath + ":name", Handler: charge(ratelimit.Read, links.Serve)}, nil, a.requestLog)
	}
	if c.NoForm {
		return leadingTo(nil)
	}
	sides := onionprivacy.Sides{
		OwnNetwork:   leadingTo(rootsOf(c, status.Onion)),
		Tor:          leadingTo(rootsOf(c, status.LocalNetwork, status.ThisMachine)),
		Internet:     leadingTo(rootsOf(c, status.Onion)),
		OnionName:    c.OnionName,
		ClientHeader: c.ForwardingHeader,
	}
	if addresses.OnionIsPrivate(c) {
		sides.Internet = leadingTo(nil)
		sides.OwnNetwork = onionprivacy.Domains{Main: sides.Internet, Further: map[string]http.Handler{ownHost(c): sides.OwnNetwork}}
	}
	sides.ForeignPage = sides.Internet
	if isBehindGateway(c) {
		sides.OwnNetwork = sides.Tor
	}
	return sides
}

// namedOwner returns the owner whose short link has a name, or "". Only a file has names.
func (a *Appliance) namedOwner(name string) (owner did.ID) {
	if file, ok := a.owners.(*owners.File); ok {
		owner, _ = file.List().Named(name)
	}
	return owner
}
