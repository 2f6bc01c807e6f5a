// Package proxytest gives tests a reverse proxy that never cuts an answer off by itself.
package proxytest

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
)

// To returns a proxy in front of the server at a URL, which must be valid.
//
// It reads each body before it passes the request on. An HTTP/1 server closes the body when the answer begins. A
// transport that then still looks for the end of that body fails, and closes its connection in the middle of the answer.
func To(server string) *httputil.ReverseProxy {
	target, err := url.Parse(server)
	if err != nil {
		panic(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = bodyFirst{&http.Transport{DisableKeepAlives: true}} // a relay may restart between two requests
	return proxy
}

type bodyFirst struct{ next http.RoundTripper }

func (b bodyFirst) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		r = r.Clone(r.Context())
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	return b.next.RoundTrip(r)
}
