package onionprivacy

import (
	"net/http"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit"
)

// notForInternet is the answer to a refused call. Its status is 503, so that senders keep their mail and the relay logs
// a warning.
const notForInternet = "this relay has no public address: to use it from the Internet, its owner must set HOLDMAIL_PUBLIC_URL, or HOLDMAIL_HIDE_IP=off"

// notForPages is the answer to a refused call of a browser at home. It names no setting, because those end the hiding.
const notForPages = "this relay does not answer web pages from the Internet: in a browser at home, call it by its IP address, " +
	"by a local name such as pi.local, or with HTTPS; use a web wallet from the Internet at the relay's address in Tor"

// ForInternet returns tables that refuse all calls, except those that only say that a relay runs.
//
// Leaving the name out of the answers would not be enough. A client could deposit a message or get a challenge here, and
// see whether an onion service that it suspects has it.
func ForInternet(tables []api.Table) []api.Table {
	return refusing(tables, notForInternet, status.HidingForbids)
}

// ForForeignPage returns tables that refuse the same calls as those of ForInternet.
func ForForeignPage(tables []api.Table) []api.Table { return refusing(tables, notForPages, "") }

func refusing(tables []api.Table, message string, hiding status.Hiding) []api.Table {
	refuse := func(_ http.ResponseWriter, r *http.Request) error {
		return &api.Error{Status: http.StatusServiceUnavailable, Message: message, Close: api.HasBody(r), Hiding: hiding}
	}
	return withRoutes(tables, func(route api.Route) api.Route {
		isDescription := route.Path == "/" && route.Method != http.MethodPost
		if !isDescription && !slices.Contains([]string{"/health", "/api/v1/capabilities"}, route.Path) {
			route.Class, route.Handler = ratelimit.Read, refuse
		}
		return route
	})
}

// withRoutes returns a copy of tables in which change has replaced each route.
func withRoutes(tables []api.Table, change func(api.Route) api.Route) (changed []api.Table) {
	for _, t := range tables {
		t.Routes = slices.Clone(t.Routes)
		for i, route := range t.Routes {
			t.Routes[i] = change(route)
		}
		changed = append(changed, t)
	}
	return changed
}
