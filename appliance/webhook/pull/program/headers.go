package program

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookheader"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// Headers that HTTP adds to a request. It removes the sender's own headers with the same
// prefix.
const (
	HeaderID       = "Holdmail-Delivery-Id"  // the same for each try
	HeaderURL      = "Holdmail-Original-Url" // the URL that the sender called, which some senders sign
	HeaderReceived = "Holdmail-Received-At"  // the time of receipt in RFC 3339, if the delivery waited for more than a minute
	HeaderRepeat   = "Holdmail-Repeat"       // "true" if pull.Delivery.Repeat is set
)

// headerSuperseded has pull.Delivery.Superseded, unless that is 0.
const headerSuperseded = "Holdmail-Superseded"

const timeFormat = "2006-01-02T15:04:05.000Z07:00"

// setHeaders sets the sender's headers and those that describe the delivery. url is where the request goes, or "".
func setHeaders(h http.Header, d pull.Delivery, url string) {
	signature := d.Signature(url)
	h.Set("User-Agent", "") // the client would otherwise add its own
	for _, pair := range d.Request.Headers {
		name := http.CanonicalHeaderKey(pair[0])
		if !isForwarded(name) || slices.ContainsFunc(signature, func(own [2]string) bool { return own[0] == spelling(name) }) {
			continue
		}
		if name == "User-Agent" {
			h.Del(name)
		}
		h.Add(name, pair[1])
	}
	for _, pair := range signature {
		h.Set(pair[0], pair[1])
	}
	h.Set(HeaderID, d.ID)
	h.Set(HeaderURL, d.Request.URL)
	if d.Waited {
		h.Set(HeaderReceived, d.Received.UTC().Format(timeFormat))
	}
	if d.Repeat {
		h.Set(HeaderRepeat, "true")
	}
	if d.Superseded > 0 {
		h.Set(headerSuperseded, strconv.Itoa(d.Superseded))
	}
}

// isForwarded reports whether a header of the sender goes to the target. name is in canonical form. Hop-by-hop headers and
// those that HTTP adds itself do not. Neither do those in which a proxy names another URL or method, which some programs
// believe.
func isForwarded(name string) bool {
	if spelt := spelling(name); spelt != name {
		// pull judges a form by its Content-Type, and a target may have its own Authorization.
		return spelt != "" && spelt != "Content-Type" && spelt != "Authorization" && isForwarded(spelt)
	}
	switch name {
	case "Host", "Connection", "Content-Length", "Transfer-Encoding", "Expect", "Keep-Alive", "Te", "Trailer", "Upgrade",
		"Proxy", // CGI programs read it as the variable HTTP_PROXY
		"X-Rewrite-Url", "X-Http-Method", "X-Http-Method-Override", "X-Method-Override":
		return false
	}
	for _, prefix := range []string{"Holdmail-", "Proxy-", "X-Forwarded-", "X-Original-"} {
		if strings.HasPrefix(name, prefix) {
			return false
		}
	}
	return !hookheader.IsForRelay(name)
}

// spelling normalizes a header name as a lenient program might. CGI and its successors pass on Content_Length and
// Content-Length under one name (RFC 3875 §4.1.18), and some do the same with other characters, or trim them.
func spelling(name string) string {
	return http.CanonicalHeaderKey(strings.Join(strings.FieldsFunc(name, isSeparator), "-"))
}

func isSeparator(c rune) bool {
	return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9')
}

// environment returns the variables that describe a delivery to a program. Those with the sender's
// headers start with HOLDMAIL_HEADER_, so that a sender cannot set a variable that has a meaning.
func environment(d pull.Delivery) []string {
	headers := http.Header{}
	setHeaders(headers, d, "")
	if headers.Get("User-Agent") == "" {
		headers.Del("User-Agent")
	}
	all := []string{"HOLDMAIL_HOOK=" + d.Hook.Name, "HOLDMAIL_METHOD=" + d.Request.Method, "HOLDMAIL_PATH=" + d.Path, "HOLDMAIL_QUERY=" + d.Query()}
	variables := map[string][]string{} // Api-Key and Api_key share a variable
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		variable := strings.ReplaceAll(strings.ToUpper(name), "-", "_")
		if !strings.HasPrefix(variable, "HOLDMAIL_") {
			variable = "HOLDMAIL_HEADER_" + variable
		}
		variables[variable] = append(variables[variable], headers[name]...)
	}
	for variable, values := range variables {
		all = append(all, variable+"="+strings.Join(values, ", "))
	}
	return all
}

// hookEnvironment returns the variables of a hook's dir= and env= for a request.
func hookEnvironment(h pull.Hook, r webhook.Request) (all []string, err error) {
	if h.Dir != "" {
		all = append(all, "PWD="+h.Dir)
	}
	own, err := h.Variables(r)
	return append(all, own...), err
}

// ownEnvironment returns the variables of holdmail pull that a program inherits: those that are not
// about holdmail pull itself.
func ownEnvironment(all []string) []string {
	return slices.DeleteFunc(all, func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		if variablesIgnoreCase {
			name = strings.ToUpper(name)
		}
		return strings.HasPrefix(name, "HOLDMAIL_") || name == "NOTIFY_SOCKET" || name == "GOMEMLIMIT"
	})
}
