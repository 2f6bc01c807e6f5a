package program

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// maxRedirects is how many redirects one try follows.
const maxRedirects = 5

// redirect returns where the request goes after an answer from a URL, or nil. It goes on only if the answer asks for the
// same request again, at the same origin, and within the paths of the hook if that has any.
func (h *HTTP) redirect(d pull.Delivery, from *url.URL, answer webhook.Response) *url.URL {
	locations := webhook.Request{Headers: answer.Headers}.Values("Location")
	if len(locations) != 1 || answer.Status != http.StatusTemporaryRedirect && answer.Status != http.StatusPermanentRedirect {
		return nil
	}
	to, err := from.Parse(locations[0])
	if err != nil || origin(to) != origin(from) || len(d.Hook.Paths) > 0 && !h.isInPaths(d.Hook, to) {
		return nil
	}
	to.User, to.Fragment = from.User, ""
	return to
}

func origin(u *url.URL) string {
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	return u.Scheme + "://" + strings.ToLower(u.Hostname()) + ":" + port
}

// isInPaths reports whether a sender could reach the path of a URL through a hook.
func (h *HTTP) isInPaths(hook pull.Hook, u *url.URL) bool {
	root, err := h.target.For(hook.Name, "", "")
	if err != nil {
		return false
	}
	below, found := strings.CutPrefix(u.EscapedPath(), strings.TrimRight(root.EscapedPath(), "/"))
	return found && hook.Reaches(below)
}
