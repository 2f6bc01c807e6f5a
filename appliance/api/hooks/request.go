package hooks

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/hookheader"
	"github.com/holdmail/holdmail/appliance/request"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// request returns the sender's request for the home computer. The URL is exactly as the sender
// wrote it, because some senders sign it.
func (a *API) request(r *http.Request, body []byte) webhook.Request {
	base := a.PublicURL
	if base == "" {
		base = request.Of(r).Source.Scheme + "://" + r.Host
	}
	headers := slices.DeleteFunc(forwardedHeaders(r.Header), func(h [2]string) bool { return strings.EqualFold(h[0], a.ClientHeader) })
	return webhook.Request{Method: r.Method, URL: base + target(r), Headers: headers, Body: body}
}

// forwardedHeaders returns the headers for the home computer. Names are in canonical form and
// sorted. The values of one name stay in their order.
func forwardedHeaders(h http.Header) (forwarded [][2]string) {
	hopByHop := map[string]bool{}
	for _, list := range h["Connection"] {
		for name := range strings.SplitSeq(list, ",") {
			hopByHop[http.CanonicalHeaderKey(strings.TrimSpace(name))] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if hopByHop[name] || hookheader.IsForRelay(name) {
			continue
		}
		for _, value := range h[name] {
			forwarded = append(forwarded, [2]string{name, value})
		}
	}
	return forwarded
}
