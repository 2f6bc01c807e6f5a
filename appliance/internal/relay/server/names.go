package server

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/network/natprobe"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/natloop"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit"
)

// newDirectory returns what finds the services that policies name. Each has slots of its own for lookups,
// so the clients of one cannot use up the slots of another.
func newDirectory(c config.Config, r resolvers) *services.Directory {
	resolver := resolve.NewServices(newCourier(c), r.forServices)
	resolver.Timeout += torDelay(c)
	return &services.Directory{
		Resolver:  resolver,
		Local:     r.local,
		Names:     ownNames(c),
		Endpoints: ownEndpoints(c),
		Allow:     policy.EndpointRules{Onion: c.TorProxy != "", Private: len(c.DeliverPrivate) > 0},
	}
}

// withFurther returns a directory in which these earlier domains are this relay too.
func withFurther(d services.Directory, c config.Config, further ...string) *services.Directory {
	for _, endpoint := range further {
		id, _ := services.NameOf(endpoint)
		d.Names, d.Endpoints = append(slices.Clip(d.Names), id), ownEndpoints(c, further...)
	}
	return &d
}

// newEarlierDomains returns the earlier domains that may take the local way. Behind a proxy the list is empty, because that
// may pass each name to another relay.
func newEarlierDomains(c config.Config) *natloop.Domains {
	d := &natloop.Domains{Names: map[did.ID]safehttp.Endpoint{}, MainHost: ownHost(c), Rule: wayForClients(c), Probe: natprobe.New()}
	if c.ProxyProtocol {
		return d
	}
	d.Endpoints = ownEndpoints(config.Config{BasePath: c.BasePath}, c.FurtherEndpoints()...)
	for _, endpoint := range c.FurtherEndpoints() {
		id, _ := services.NameOf(endpoint)
		d.Names[id], _ = safehttp.ParseEndpoint(endpoint) // the settings are valid
	}
	return d
}

// ownNames returns the DIDs of this relay: one for its public URL, and one for its onion service.
func ownNames(c config.Config) (names []did.ID) {
	onion := config.Config{OnionName: c.OnionName, BasePath: c.BasePath}
	for _, endpoint := range []string{c.Endpoint(), onion.Endpoint()} {
		if endpoint != "" {
			id, _ := services.NameOf(endpoint)
			names = append(names, id)
		}
	}
	return names
}

// Addresses returns the addresses that the settings give a relay, the endpoint first. A running relay also knows those of
// its machine and of its certificate files: see status.Snapshot.
func Addresses(c config.Config) []status.Address {
	bound, err := netip.ParseAddr(c.BindAddress)
	if err != nil { // it is a name
		bound = netip.IPv4Unspecified()
	}
	return addresses.Of(c, addresses.Machine{Names: c.HTTPS.Domains, Listener: netip.AddrPortFrom(bound, c.Port), Isolated: container.IsIsolated()}).Open()
}

// nameRoutes returns the calls that answer with the document of the DID for endpoint. A did:web without a path
// has it at the second of them.
func nameRoutes(endpoint string) (routes []api.Route) {
	answer := api.Refuse(http.StatusNotFound, "this relay has no public name: set HOLDMAIL_PUBLIC_URL or HOLDMAIL_ONION_NAME")
	if endpoint != "" {
		_, document := services.NameOf(endpoint)
		answer = api.Static("application/did+json", document)
	}
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		for _, path := range []string{"/did.json", "/.well-known/did.json"} {
			routes = append(routes, api.Route{Method: method, Path: path, Class: ratelimit.Read, Handler: answer})
		}
	}
	return routes
}

// ownHost returns the host of the public URL, or "".
func ownHost(c config.Config) string {
	e, err := safehttp.ParseEndpoint(c.PublicURL)
	if err != nil {
		return ""
	}
	return e.Host
}

// onionOfGateway returns the host of the public URL if that is an onion name, and otherwise "".
func onionOfGateway(c config.Config) string {
	if status.KindOf(c.PublicURL) != status.Onion {
		return ""
	}
	return ownHost(c)
}

// ownEndpoints returns the endpoints of this relay, with and without the base path. They come from the
// settings, because a client chooses the Host header.
//
// An earlier domain may lead to another relay by now, so mail for it goes over the network. further has its endpoint if a
// request has arrived by that name. Package natloop has the other exception.
func ownEndpoints(c config.Config, further ...string) (own []safehttp.Endpoint) {
	bases := []string{strings.TrimSuffix(c.PublicURL, c.BasePath)}
	if c.OnionName != "" {
		bases = append(bases, "http://"+c.OnionName)
	}
	for _, endpoint := range further {
		bases = append(bases, strings.TrimSuffix(endpoint, c.BasePath))
	}
	for _, base := range bases {
		for _, path := range []string{"", c.BasePath} {
			if e, err := safehttp.ParseEndpoint(base + path); err == nil {
				own = append(own, e)
			}
		}
	}
	return own
}

// isBehindGateway reports whether Tor reaches the relay through an Archon node's gateway. That drops the header Host, so
// its clients look like those of the local network.
func isBehindGateway(c config.Config) bool {
	return onionOfGateway(c) != "" && c.Onion.Listen == "" && slices.ContainsFunc(c.Settings, func(s config.Setting) bool {
		return s.Name == "ARCHON_GATEKEEPER_URL" && s.From != config.FromDefault
	})
}

// unnamedURL stands for the relay where it shows no name, as policy.Here does for its DID.
const unnamedURL = "http://localhost"

// otherNames maps the relay's DIDs and base URLs to those of one of its endpoints. For "" they are those that mean this relay
// wherever they are used.
func otherNames(c config.Config, endpoint string) map[string]string {
	id, base := did.ID(policy.Here), unnamedURL
	if endpoint != "" {
		id, _ = services.NameOf(endpoint)
		base = strings.TrimSuffix(endpoint, c.BasePath)
	}
	names := map[string]string{}
	for _, other := range []string{c.Endpoint(), config.Config{OnionName: c.OnionName, BasePath: c.BasePath}.Endpoint()} {
		if other != "" && other != endpoint {
			otherID, _ := services.NameOf(other)
			names[string(otherID)], names[strings.TrimSuffix(other, c.BasePath)] = string(id), base
		}
	}
	return names
}
