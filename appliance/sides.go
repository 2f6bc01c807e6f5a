package appliance

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/admission"
	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/internal/addresses"
	"github.com/holdmail/holdmail/appliance/internal/apart"
	"github.com/holdmail/holdmail/appliance/services"
)

// newRouter returns what passes each request to its call. While the onion name is private, the own network, Tor and the
// Internet have calls of their own.
func (a *Appliance) newRouter(budgets *admission.Admission) http.Handler {
	c := a.config
	router := func(tables []api.Table) http.Handler {
		return api.Router(c.BasePath, a.requestLog, budgets.Charge, tables...)
	}
	mail, hooks := a.apis(budgets), a.hooks(budgets)
	own := router(append(mail(c.Endpoint()), hooks(hookURL(c))))
	named := apart.Domains{Main: own, Further: map[string]http.Handler{}}
	for _, endpoint := range c.FurtherEndpoints() {
		u, _ := url.Parse(endpoint) // the settings are valid
		named.Further[u.Hostname()] = router(append(mail(endpoint), hooks(strings.TrimSuffix(endpoint, c.BasePath))))
	}
	if !addresses.OnionIsPrivate(c) {
		return named
	}
	unnamedHooks := hooks("") // only those who know a hook or the token get an answer
	sides := apart.Sides{
		OwnNetwork:   named,
		Tor:          own,
		Internet:     router(append(apart.ForInternet(mail("")), unnamedHooks)),
		OnionName:    c.OnionName,
		ClientHeader: c.ForwardingHeader,
	}
	if onion := addresses.OutsideEndpoint(c); onion != c.Endpoint() {
		ownDID, _ := services.NameOf(c.Endpoint())
		onionDID, _ := services.NameOf(onion)
		names := map[string]string{string(ownDID): string(onionDID), hookURL(c): "http://" + c.OnionName}
		sides.Tor = router(append(apart.ForTor(mail(onion), names), unnamedHooks))
	}
	return sides
}
