package onionprivacy

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/status"
)

// fromForeignPage reports whether a web page from outside the local network may have made a browser inside it send r.
func (s Sides) fromForeignPage(r *http.Request) bool {
	called, origin := status.KindOf("http://"+r.Host), r.Header.Get("Origin")
	if called == status.Onion { // the page knows the name already
		return false
	}
	// A page can make its own domain lead to the relay (DNS rebinding), but the relay has no certificate for that domain.
	mayBeRebound := called == status.Domain && !isHTTPS(r)
	if origin == "" {
		return mayBeRebound && isFromBrowser(r)
	}
	page, err := url.Parse(origin)
	if err != nil || page.Host == "" { // any page can have the origin "null"
		return true
	}
	isRelaysPage := strings.EqualFold(page.Host, r.Host) && !mayBeRebound
	return !isRelaysPage && !status.KindOf(origin).IsNear() && !strings.EqualFold(page.Hostname(), s.OnionName)
}

// isHTTPS reports whether a browser has called the relay or its proxy with HTTPS. A page can set X-Forwarded-Proto, but not
// Sec-Fetch-Site, which browsers leave out for plain HTTP.
func isHTTPS(r *http.Request) bool {
	return r.TLS != nil || (r.Header.Get("X-Forwarded-Proto") == "https" && r.Header.Get("Sec-Fetch-Site") != "")
}

// isFromBrowser reports whether a request with plain HTTP comes from a browser. Some browsers let a page replace User-Agent,
// but a page cannot remove Accept-Language. Node's fetch sends that header too, and adds Sec-Fetch-Mode, which a page cannot.
func isFromBrowser(r *http.Request) bool {
	_, hasLanguage := r.Header["Accept-Language"]
	return strings.HasPrefix(r.UserAgent(), "Mozilla/") || (hasLanguage && r.Header.Get("Sec-Fetch-Mode") == "")
}
