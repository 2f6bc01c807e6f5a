package alert

import (
	"net/netip"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	hidden    = "..."
	minSecret = 8 // a shorter part of a URL may be an ordinary word
)

var (
	didPattern  = lazy.Regexp(`(?i)\bdid(:|%3A)[a-z0-9]+(:|%3A)[^\s"',;)]*[^\s"',;).:]`)
	hookPattern = lazy.Regexp(`/hooks/[^\s"',;):]+`)
	// urlPattern matches the scheme, the login, the host and the rest of a URL.
	urlPattern = lazy.Regexp(`(?i)([a-z][a-z0-9+]*://)(\S*@)?([^\s/?#"]*)((?:[^\s"]*[^\s"',;).:])?)`)
	// hostPattern matches what may be an IPv6 address, the start of a URL, and what may be an IPv4 address or a host name.
	hostPattern = lazy.Regexp(`(?i)\b[0-9a-f]{1,4}:[0-9a-f:]*:[0-9a-f]+|://[\w-]+(\.[\w-]+)*|[\w-]+(\.[\w-]+)+`)
	// plainPath matches a path that is no secret: a usual base path, or the number of a Redis database.
	plainPath = lazy.Regexp(`^(/didcomm|/[0-9]{1,2})?(/health)?/?$`)
	// tokenPattern matches what is long enough for a key or the id of a hook, and onion names.
	tokenPattern = lazy.Regexp(`[A-Za-z0-9_-]{22,}(\.onion)?`)
	// wordsPattern matches the names of settings, files and hosts.
	wordsPattern = lazy.Regexp(`^([A-Z]+(_[A-Z0-9]+)+|([a-z]{1,15}|[0-9]{1,8})([-_]([a-z]{1,15}|[0-9]{1,8}))+|.*\.onion)$`)
)

// scrubber removes from a text what must not reach a push service, whatever a check has put there.
type scrubber struct {
	secrets       []string
	hideAddresses bool // the post names a private onion service
}

// newScrubber returns a scrubber that also removes these URLs, and the parts of them that may be secret.
func newScrubber(urls ...string) (s scrubber) {
	for _, address := range urls {
		parts := []string{address}
		if u, err := url.Parse(address); err == nil {
			password, _ := u.User.Password()
			parts = append(parts, password, u.Path[strings.LastIndex(u.Path, "/")+1:])
			for _, values := range u.Query() {
				parts = append(parts, values...)
			}
		}
		for _, p := range parts {
			if len(p) >= minSecret && !strings.Contains("holdmail messages notifications", p) {
				s.secrets = append(s.secrets, p)
			}
		}
	}
	return s
}

// problems returns the problems as they may be posted and saved.
func (s scrubber) problems(found []Problem) (clean []Problem) {
	for _, p := range found {
		p.Text = s.text(p.Text)
		p.Remedy = s.text(p.Remedy)
		clean = append(clean, p)
	}
	return clean
}

func (s scrubber) text(text string) string {
	for _, secret := range s.secrets {
		text = strings.ReplaceAll(text, secret, hidden)
	}
	text = urlPattern().ReplaceAllStringFunc(text, withoutSecrets)
	if s.hideAddresses {
		text = hostPattern().ReplaceAllStringFunc(text, withoutAddress)
	}
	text = didPattern().ReplaceAllString(text, "(a DID)")
	text = hookPattern().ReplaceAllString(text, "/hooks/"+hidden)
	text = tokenPattern().ReplaceAllStringFunc(text, func(token string) string {
		if wordsPattern().MatchString(token) {
			return token
		}
		return hidden
	})
	return shorten(terminal.Text(strings.Join(strings.Fields(text), " ")), maxText)
}

// withoutAddress hides a match of hostPattern if it is an IP address or a name on the local network. Loopback stays, because
// it is the same everywhere.
func withoutAddress(match string) string {
	host := strings.TrimPrefix(match, "://")
	address := "http://" + host
	if strings.Contains(host, ":") {
		if _, err := netip.ParseAddr(host); err != nil { // such as a time
			return match
		}
		address = "http://[" + host + "]"
	}
	if kind := status.KindOf(address); kind == status.LocalNetwork || kind == status.PublicIP {
		return strings.TrimSuffix(match, host) + hidden
	}
	return match
}

// withoutSecrets returns the scheme and the host of a URL, and its path if that is a plain one.
func withoutSecrets(address string) string {
	part := urlPattern().FindStringSubmatch(address)
	scheme, host, rest := part[1], part[3], part[4]
	if strings.ContainsAny(part[2], "/?#") { // the @ may be in a password or in the query
		return scheme + hidden
	}
	if !plainPath().MatchString(rest) {
		rest = "/" + hidden
	}
	return scheme + host + rest
}
