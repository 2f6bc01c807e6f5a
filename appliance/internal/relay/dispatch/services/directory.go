// Package services finds the services that delivery policies name, and gives a relay a name of its own.
//
// It makes no requests itself, and does not know what is sent to a service.
package services

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/policy"
)

// ErrTarget means that a step cannot use a target: the DID or its service does not exist, or the service
// is of another type, or none of its endpoints is allowed. It is wrapped with the reason. Another try
// gives the same error, unless the document of the DID has changed.
var ErrTarget = errors.New("this service cannot be used")

// Resolver is the part of resolve.Services that this package calls.
type Resolver interface {
	// Services returns the services in the document of id. It returns resolve.ErrNotFound if the DID
	// does not exist, and resolve.ErrUnreachable if that cannot be determined at the moment.
	Services(ctx context.Context, id did.ID) ([]did.Service, error)
}

// Directory finds the services that policies name. It is safe for concurrent use.
type Directory struct {
	Resolver  Resolver
	Local     map[string]Resolver  // by DID method: resolvers that take the place of Resolver
	Names     []did.ID             // of this relay, besides policy.Here
	Endpoints []safehttp.Endpoint  // of this relay
	Allow     policy.EndpointRules // for the endpoints of other relays
}

// Place is where a service takes envelopes.
type Place struct {
	Here      bool                // at this relay
	Endpoints []safehttp.Endpoint // at another one, in the order in which to try them
}

// Here reports whether t names a service of this relay. It makes no request.
func (d *Directory) Here(t policy.Target) bool {
	return t.ServiceDID == policy.Here || slices.Contains(d.Names, did.ID(t.ServiceDID))
}

// Locate returns where the service that t names takes envelopes for a type of step. It returns ErrTarget
// if the step cannot use t, and any other error if that cannot be determined at the moment.
func (d *Directory) Locate(ctx context.Context, t policy.Target, step string) (Place, error) {
	found, err := d.servicesOf(ctx, t)
	if errors.Is(err, resolve.ErrNotFound) {
		return Place{}, fmt.Errorf("%w: %w", ErrTarget, err)
	}
	if err != nil {
		return Place{}, err
	}
	fragment := t.ServiceID[max(strings.IndexByte(t.ServiceID, '#'), 0):]
	i := slices.IndexFunc(found, func(s did.Service) bool { return s.ID == fragment })
	switch {
	case i < 0:
		return Place{}, fmt.Errorf("%w: the DID has no service with this id", ErrTarget)
	case !isFor(found[i], step):
		return Place{}, fmt.Errorf("%w: its type is none of those for a step of the type %s: %s", ErrTarget, step, strings.Join(policy.ServiceTypes(step), ", "))
	case d.Here(t):
		return Place{Here: true}, nil
	}
	return d.place(found[i])
}

func (d *Directory) servicesOf(ctx context.Context, t policy.Target) ([]did.Service, error) {
	if d.Here(t) {
		return servicesAt(""), nil
	}
	if local := d.Local[did.ID(t.ServiceDID).Method()]; local != nil {
		return local.Services(ctx, did.ID(t.ServiceDID))
	}
	return d.Resolver.Services(ctx, did.ID(t.ServiceDID))
}

// isFor reports whether a type of step can use s.
func isFor(s did.Service, step string) bool {
	return slices.ContainsFunc(s.Types, func(kind string) bool { return slices.Contains(policy.ServiceTypes(step), kind) })
}

// At returns the place with this URL, or ErrTarget if envelopes may not be sent there. It makes no request.
func (d *Directory) At(url string) (Place, error) {
	return d.place(did.Service{Endpoints: []string{url}})
}

// place returns where s takes envelopes. It omits endpoints that are not allowed, because many agents
// have one for HTTPS and others that this relay does not know.
func (d *Directory) place(s did.Service) (Place, error) {
	reason := errors.New("it has no endpoint for envelopes without further encryption")
	var found Place
	for _, uri := range s.Endpoints {
		to, err := safehttp.ParseEndpoint(uri)
		if _, own := deliver.LabelsAt(d.Endpoints, to); err == nil && own {
			return Place{Here: true}, nil
		}
		if err == nil {
			err = policy.CheckEndpoint(uri, d.Allow)
		}
		if err != nil {
			reason = err
			continue
		}
		found.Endpoints = append(found.Endpoints, to)
	}
	if found.Endpoints == nil {
		return Place{}, fmt.Errorf("%w: %w", ErrTarget, reason)
	}
	return found, nil
}
