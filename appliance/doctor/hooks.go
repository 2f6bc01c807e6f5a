package doctor

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/status"
)

// wayToHooks checks that senders of webhooks get through at an address, if the relay was reached there. Hooks are outside
// the path for mail, so a proxy can stop them alone. Only the endpoint has a proxy, and Tor leads straight to the relay.
func (f *findings) wayToHooks(ctx context.Context, s status.Snapshot, a status.Address, reached bool) {
	if s.Webhooks == nil || a.URL != s.Endpoint || a.Kind == status.Onion {
		return
	}
	hooks := status.Address{Kind: a.Kind, URL: strings.TrimSuffix(a.URL, basePath(s)) + "/hooks/"}
	switch {
	case !reached:
		f.untested(hooks, "the relay was not reached at its endpoint", "run holdmail doctor again when it answers there")
	case !answersChecks(s):
		f.untested(hooks, "the running relay is too old to answer this check", "upgrade and restart it")
	default:
		f.callHooks(ctx, s, a, hooks)
	}
}

// callHooks posts to the hook that has the name of the relay's instance, which stores nothing. a is the endpoint.
func (f *findings) callHooks(ctx context.Context, s status.Snapshot, a, hooks status.Address) {
	fails := func(c cause, exception string) {
		do := c.do + "; if " + exception + ", sudo holdmail doctor --dismiss turns this check into a hint"
		f.wrong(kinds.AddressUnreachable, do, "webhooks do not reach the relay at %s: %s", hooks.URL, c.why).about(hooks.URL).Optional = true
	}
	switch self, err := askByPath(ctx, clientFor(s, a, ""), hooks.URL+s.Instance, "hooks"); {
	case statusOf(err) == http.StatusTooManyRequests:
		f.untested(hooks, "the server there is busy (429)", "run holdmail doctor again later")
	case err != nil:
		fails(routeOf(s, a).explain(err), "the proxy lets only your senders or hooks through")
	case *self:
		f.passed(kinds.AddressUnreachable, hooks.URL, "webhooks reach the relay at %s", hooks.URL)
	case s.Store.Server != "":
		f.hint(sameRedis, "webhooks reach another relay at %s", hooks.URL)
	default:
		fails(otherRelay(s, a), "that relay is meant to get them")
	}
}

// basePath returns the relay's path for mail. The endpoint may have a proxy's path before it, but no other address does.
func basePath(s status.Snapshot) (path string) {
	for _, a := range addressesOf(s) {
		if u, err := url.Parse(a.URL); err == nil && a.Kind != status.UnixSocket {
			path = u.Path
		}
	}
	return path
}
