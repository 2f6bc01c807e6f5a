package linkcheck

import (
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"html"
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
)

const (
	policyHeader = "Content-Security-Policy"
	// formMark and scriptMark tell the form and its script from the markup that a proxy adds.
	formMark, scriptMark = "data-offer=", "dataset.offer"
)

var (
	element   = lazy.Regexp(`(?is)<!--.*?-->|<meta\s([^>]*)>|<script([^>]*)>(.*?)</script`)
	attribute = lazy.Regexp(`([\w-]+)\s*=\s*(?:"([^"]*)"|'([^']*)'|(\S*))`)
	// overridesInline matches the sources beside which a browser ignores 'unsafe-inline'.
	overridesInline = lazy.Regexp(`(?i)^'(sha(256|384|512)-|nonce-|strict-dynamic')`)
)

// checkForm judges the page to which a short link has led.
func checkForm(link string, res *http.Response, page string) doctor.Finding {
	keys, policies := findScript(page)
	if keys == nil || !strings.Contains(page, formMark) {
		return hint("let the proxy pass on the query and the header Accept, and leave the page as it is",
			"the short link %s leads to a page without the form or its script: the server there has answered %d", link, res.StatusCode)
	}
	for _, header := range res.Header.Values(policyHeader) {
		policies = append(policies, strings.Split(header, ",")...)
	}
	const advice = "let the proxy neither add a policy nor change the script for this site; the relay sends a strict policy itself"
	if slices.ContainsFunc(policies, func(policy string) bool { return !allowsScript(policy, keys) }) {
		return hint(advice, "the short link %s shows no form, because a %s forbids its script", link, policyHeader)
	}
	if slices.ContainsFunc(policies, mayStopSending) {
		return hint(advice, "the form of the short link %s may not send, because a %s lacks connect-src 'self', or has a sandbox", link, policyHeader)
	}
	return doctor.Finding{Text: "the short link " + link + " leads to its form"}
}

// findScript returns the sources by which a policy can name the form's script, and the policies in the markup before that
// script. keys is nil if the script is missing.
func findScript(page string) (keys, policies []string) {
	for _, found := range element().FindAllStringSubmatch(page, -1) {
		meta, script, code := found[1], found[2], found[3]
		if strings.EqualFold(valueOf(meta, "http-equiv"), policyHeader) {
			policies = append(policies, valueOf(meta, "content"))
		}
		if strings.Contains(code, scriptMark) {
			return append(hashesOf([]byte(code)), "'nonce-"+valueOf(script, "nonce")+"'"), policies
		}
	}
	return nil, nil
}

func hashesOf(code []byte) []string {
	a, b, c := sha256.Sum256(code), sha512.Sum384(code), sha512.Sum512(code)
	encode := base64.StdEncoding.EncodeToString
	return []string{"'sha256-" + encode(a[:]) + "'", "'sha384-" + encode(b[:]) + "'", "'sha512-" + encode(c[:]) + "'"}
}

// valueOf returns the value of one of the attributes of a tag, or "".
func valueOf(attributes, name string) string {
	for _, found := range attribute().FindAllStringSubmatch(attributes, -1) {
		if strings.EqualFold(found[1], name) {
			return html.UnescapeString(strings.Join(found[2:], ""))
		}
	}
	return ""
}

// allowsScript reports whether one policy lets an inline script with these keys run.
func allowsScript(policy string, keys []string) bool {
	if flags, isSet := directive(policy, "sandbox"); isSet && !hasKeyword(flags, "allow-scripts") {
		return false
	}
	sources, isSet := directive(policy, "script-src-elem", "script-src", "default-src")
	isNamed := slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(sources, key) })
	allowsInline := hasKeyword(sources, "'unsafe-inline'") && !slices.ContainsFunc(sources, overridesInline().MatchString)
	return !isSet || isNamed || allowsInline
}

// mayStopSending reports whether one policy stops the button of the form, or may stop its requests. It compares no hosts.
func mayStopSending(policy string) bool {
	flags, isSandboxed := directive(policy, "sandbox")
	sources, isSet := directive(policy, "connect-src", "default-src")
	allowsRelay := hasKeyword(sources, "'self'") || hasKeyword(sources, "*") || hasKeyword(sources, "https:")
	stopsButton := isSandboxed && !hasKeyword(flags, "allow-forms")
	stopsRequests := isSet && !allowsRelay
	return stopsButton || stopsRequests
}

// directive returns the values of the first of the names that a policy has.
func directive(policy string, names ...string) (values []string, isSet bool) {
	for _, name := range names {
		for text := range strings.SplitSeq(policy, ";") {
			if words := strings.Fields(text); len(words) > 0 && strings.EqualFold(words[0], name) {
				return words[1:], true
			}
		}
	}
	return nil, false
}

func hasKeyword(values []string, keyword string) bool {
	return slices.ContainsFunc(values, func(v string) bool { return strings.EqualFold(v, keyword) })
}
