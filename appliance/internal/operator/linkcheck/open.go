package linkcheck

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	openTimeout  = 20 * time.Second // for a link with its redirects
	maxRedirects = 5
	maxPageBytes = 4 << 20
	reloadDelay  = time.Second // until a relay has noticed a change of its list
)

// OpenOne opens the first link at a relay's endpoint. It calls nothing at an onion address, or unless one of doctor's checks
// says that the relay has answered there.
func (n Names) OpenOne(ctx context.Context, endpoint string, checks []doctor.Finding) []doctor.Finding {
	hasAnswered := slices.ContainsFunc(checks, func(f doctor.Finding) bool { return f.Subject == endpoint && !f.Wrong() && f.Hint == "" })
	i := slices.IndexFunc(n.Links, func(l Link) bool {
		return strings.HasPrefix(l.URLs[0], strings.TrimSuffix(endpoint, n.config.BasePath)+"/to/")
	})
	if !hasAnswered || i < 0 || status.KindOf(endpoint) == status.Onion {
		return nil
	}
	time.Sleep(min(reloadDelay, time.Until(n.saved.Add(reloadDelay))))
	return n.Links[i].open(ctx)
}

// open uses the spelling with the base path only if the shorter one shows no form.
func (l Link) open(ctx context.Context) (found []doctor.Finding) {
	for _, link := range l.URLs {
		res, page, err := browse(ctx, link)
		switch {
		case err != nil:
			return append(found, hint("see the log of the proxy", "the short link %s cannot be opened: %s", link, terminal.Line(err.Error())))
		case res.StatusCode == http.StatusTooManyRequests:
			return append(found, hint("run holdmail doctor again later", "the short link %s is not tested, because the server there is busy (429)", link))
		case l.isIn(page):
			if found != nil {
				found[0].Hint += ", or give out " + link
			}
			return append(found, checkForm(link, res, page))
		case found == nil:
			found = append(found, hint("let the proxy pass on that path unchanged",
				"the short link %s does not show its form: the server there has answered %d", link, res.StatusCode))
		}
	}
	return found
}

// offerAttribute matches the offer in the page of a form.
var offerAttribute = lazy.Regexp(`data-offer="?([\w+/=]+)`)

// isIn reports whether a page has the form of the link's owner.
func (l Link) isIn(page string) bool {
	var offer struct{ To did.ID }
	found := offerAttribute().FindStringSubmatch(page)
	return found != nil && json.NewDecoder(base64.NewDecoder(base64.StdEncoding, strings.NewReader(found[1]))).Decode(&offer) == nil &&
		offer.To.Canonical() == l.owner.Canonical()
}

// browse asks for a page as a browser does, but follows no redirect to another origin.
func browse(ctx context.Context, link string) (res *http.Response, page string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, link, nil)
	if err != nil {
		return nil, "", err
	}
	request.Header.Set("Accept", "text/html")
	dialer := outgoing.Dialer{Timeout: openTimeout, Neighbours: strings.HasSuffix(cli.HostOf(link), ".local")}
	client := http.Client{Transport: dialer.ClientTransport(), Timeout: openTimeout, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if len(via) > maxRedirects || !transport.SameRelay(originOf(next.URL), originOf(request.URL)) {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	defer client.CloseIdleConnections()
	if res, err = client.Do(request); err != nil {
		return nil, "", errors.Unwrap(err) // the URL of a login page may have a token
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxPageBytes))
	return res, string(body), err
}

func originOf(u *url.URL) string { return u.Scheme + "://" + u.Host }
