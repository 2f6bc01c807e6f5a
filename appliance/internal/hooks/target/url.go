package target

import (
	"errors"
	"net/url"
	"strings"
)

// placeholder stands for the name of the hook.
const placeholder = "{hook}"

// URL is a target that gets requests over HTTP.
type URL struct {
	text  string
	names []string // of the parameters in its query
}

// ParseURL reads an http or https URL, in which {hook} stands for the name of the hook.
func ParseURL(text string) (URL, error) {
	u, err := url.Parse(strings.ReplaceAll(text, placeholder, "hook"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.Fragment != "" {
		return URL{}, errors.New("want an http or https URL, such as http://127.0.0.1:3000/{hook}")
	}
	if u, err = url.Parse(strings.ReplaceAll(text, placeholder, "")); err != nil || u.Host == "" || strings.Contains(hostPart(text), placeholder) {
		return URL{}, errors.New("{hook} may be in the path or in the query, but not in the host")
	}
	_, query, _ := strings.Cut(text, "?")
	for parameter := range parameters(query) {
		if name, _, _ := strings.Cut(parameter, "="); strings.Contains(name, placeholder) {
			return URL{}, errors.New("{hook} may be the value of a parameter, but not its name: a sender can add names")
		}
	}
	return URL{text, parameterNames(u.RawQuery)}, nil
}

func hostPart(url string) string {
	_, rest, _ := strings.Cut(url, "://")
	host, _, _ := strings.Cut(rest, "/")
	return host
}

// String returns the URL without its password.
func (u URL) String() string {
	if parsed, err := url.Parse(u.text); err == nil && parsed.User != nil {
		return strings.NewReplacer("%7B", "{", "%7D", "}").Replace(parsed.Redacted())
	}
	return u.text
}

// For returns the URL for a request. path is the clean path that the sender called below the hook,
// and query is the sender's.
func (u URL) For(hook, path, query string) (*url.URL, error) {
	to, err := url.Parse(strings.ReplaceAll(u.text, placeholder, hook))
	if err != nil {
		return nil, err
	}
	addPath(to, path)
	addQuery(to, query, u.names)
	return to, nil
}

func addPath(to *url.URL, path string) {
	if path == "" {
		return
	}
	escaped := (&url.URL{Path: path}).EscapedPath()
	to.RawPath = strings.TrimRight(to.EscapedPath(), "/") + escaped
	to.Path = strings.TrimRight(to.Path, "/") + path
}
