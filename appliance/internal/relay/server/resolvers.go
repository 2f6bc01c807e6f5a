package server

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit"
)

// usualGatekeeper is the Gatekeeper of a relay for which none is set.
const usualGatekeeper = "http://localhost:4224"

// resolvers find the documents of DIDs. They are asked in the order of the setting.
type resolvers struct {
	resolve.Methods
	gatekeeper  *resolve.Watched             // nil if the setting does not name it
	forServices *resolve.Gatekeeper          // the same one, for lookups of services
	local       map[string]services.Resolver // the resolvers for DIDs that this relay keeps itself, by method
	open        []io.Closer
}

// openResolvers opens the resolvers that c names. It makes no request.
func openResolvers(c config.Config) (resolvers, error) {
	var r resolvers
	for _, name := range c.Resolvers {
		switch name {
		case config.ResolverKey:
			r.add(name, resolve.Key{})
		case config.ResolverJWK:
			r.add(name, resolve.JWK{})
		case config.ResolverPeer:
			r.add(name, resolve.NewPeer())
		case config.ResolverWeb:
			r.addRemote(name, resolve.NewWeb(safehttp.Rules{Ports: c.WebPorts, Private: c.WebPrivate, Way: wayForClients(c)}))
		case config.ResolverGatekeeper:
			gatekeeper, err := resolve.NewGatekeeper(c.Gatekeeper)
			if err != nil {
				return resolvers{}, errors.Join(err, r.Close())
			}
			gatekeeper.Follow(wayTo(c, c.Gatekeeper))
			r.gatekeeper, r.forServices = &resolve.Watched{Resolver: gatekeeper}, gatekeeper
			r.addRemote("", r.gatekeeper)
			r.open = append(r.open, gatekeeper)
		}
	}
	return r, nil
}

func (r *resolvers) add(method string, next resolve.Resolver) {
	r.Methods = append(r.Methods, resolve.Method{Name: method, Resolver: next})
}

// addRemote adds a resolver that makes requests, with a cache for the answers.
func (r *resolvers) addRemote(method string, next resolve.Resolver) {
	cache := resolve.NewCache(next)
	r.open = append(r.open, cache)
	r.add(method, cache)
}

// Close ends requests in progress.
func (r resolvers) Close() error {
	var errs []error
	for _, c := range r.open {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}

// gatekeeperRoutes returns the call by which a client that cannot sign in tells a missing node from one that is down.
func (a *Appliance) gatekeeperRoutes() []api.Route {
	answer := func(w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Cache-Control", "no-store")
		return api.JSON(w, http.StatusOK, posting.GatekeeperState{State: gatekeeperState(a.resolvers.gatekeeper, a.config)})
	}
	return []api.Route{
		{Method: http.MethodGet, Path: posting.GatekeeperPath, Class: ratelimit.Read, Handler: answer},
		{Method: http.MethodHead, Path: posting.GatekeeperPath, Class: ratelimit.Read, Handler: answer},
	}
}

// gatekeeperState returns the state of a Gatekeeper, which may be nil. It makes no request.
func gatekeeperState(gatekeeper *resolve.Watched, c config.Config) string {
	if gatekeeper == nil {
		return posting.GatekeeperOff
	}
	switch answered, problem := gatekeeper.State(); {
	case answered.IsZero() && c.NodeURL == "" && c.Gatekeeper == usualGatekeeper:
		return posting.GatekeeperMissing
	case problem != nil:
		return posting.GatekeeperDown
	}
	return posting.GatekeeperUp
}

// nodeTestPause is the time between two tests of the node, however many calls fail.
const nodeTestPause = 5 * time.Second

// testDID is what a test looks up. It is well formed, so that the node asks its database.
const testDID = "did:cid:bagaaieraaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

// watchNode tests the node whenever a test is due. It returns when ctx ends.
func (a *Appliance) watchNode(ctx context.Context) {
	if a.nodeCalls == nil {
		return
	}
	for times.Sleep(ctx, a.nodeTestPause) == nil {
		a.nodeCalls.Check(ctx, testDID)
		if !a.nodeIsGatekeeper() {
			continue
		}
		if _, problem := a.resolvers.gatekeeper.State(); problem != nil {
			_, _ = a.resolvers.gatekeeper.Resolve(ctx, testDID) // its state has the result
		}
	}
}

func (a *Appliance) nodeIsGatekeeper() bool {
	return a.resolvers.gatekeeper != nil && a.config.Gatekeeper == a.config.NodeURL
}

// nodeStatus returns nil if the relay has no node. A node that is also the Gatekeeper has one state for both.
func (a *Appliance) nodeStatus() *status.Gatekeeper {
	if a.nodeCalls == nil {
		return nil
	}
	answered, problem := a.nodeCalls.State()
	if a.nodeIsGatekeeper() {
		resolved, failure := a.resolvers.gatekeeper.State()
		problem = cmp.Or(problem, failure)
		if resolved.After(answered) {
			answered = resolved
		}
	}
	return &status.Gatekeeper{URL: a.config.NodeURL, Answered: moment(answered), Problem: text(problem)}
}
