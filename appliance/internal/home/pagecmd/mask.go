package pagecmd

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookroute"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const (
	// masked stands for a secret of any length.
	masked = "••••••"
	// minSecret is the length from which a secret is masked wherever it appears. A shorter one is often an ordinary word.
	minSecret = 8
	// maxCookies is how many cookies of a header are masked one by one.
	maxCookies = 50
	// minStartInBody is the length from which the start of a secret is masked in a body. The start of an id that a person
	// has chosen may be a word, and a body is what the owner has come to read.
	minStartInBody = 16
)

var (
	// credentialName matches the names of the headers and URL parameters that have a credential. Signatures are among
	// them: some senders put a fixed secret there, and a real one lets its reader send the event again.
	credentialName = lazy.Regexp(`(?i)authoriz|authentic|token|secret|passw|passphrase|cookie|credential|session|signature|hmac|jwt|assertion|` +
		`auth([^o]|$)|bearer|pwd|(api|access|private|app|client|license|subscription)key|` +
		`(key|(access|pass|pin|security|verification|verify|hook)code|(^|[^a-z])(pass|sig|sign|hash|code|otp))([^a-z]|$)`)
	// eventName matches the names that only look like these: they have the id or the type of an event, or a time.
	eventName = lazy.Regexp(`(?i)idempotency|event.?key$|timestamp$`)
	// scheme matches the start of a credential that only says what kind it is.
	scheme = lazy.Regexp(`^(?i:(basic|bearer|digest|token) +|sha(1|256|512)=)`)

	urlPassword  = lazy.Regexp(`(://[^/:@\s]*:)([^/\s]+)@`)
	urlParameter = lazy.Regexp(`([?&]([\w.\[\]%-]+)=)([^&\s"]+)`)
	hookPath     = lazy.Regexp(`/hooks/[\w.~-]+`)
)

func isCredential(name string) bool {
	return credentialName().MatchString(name) && !eventName().MatchString(name)
}

// mask hides secrets in the texts of the page, which people show to others.
type mask struct {
	secrets []string
	byStart map[string][]string // has the secrets by their first minSecret bytes
	isFirst *[256]bool          // marks their first bytes
	senders map[string]bool     // the values of verify=, which may name the header of a token or a signature
	hashes  map[string]bool     // of the ids of hooks, which find an id in a URL even if it is short or its hook is removed
}

// maskFor returns the mask for the ids and the signing secrets of hooks, and for the ids of the hooks of entries.
func maskFor(hooks []pull.Hook, entries ...journal.Entry) mask {
	m := mask{hashes: map[string]bool{}, senders: map[string]bool{}}
	var secrets []string
	for _, h := range hooks {
		secrets = append(append(secrets, h.ID), h.Secrets...)
		m.hashes[hookhash.Text(h.ID)], m.senders[h.Verify] = true, true
	}
	for _, e := range entries {
		m.hashes[e.HookHash], m.senders[e.Verified] = true, true
	}
	return m.with(secrets...)
}

func (m mask) hidesHeader(name string) bool {
	name = http.CanonicalHeaderKey(name)
	return isCredential(name) || m.senders["token:"+name] || m.senders["hmac:"+name]
}

// with returns a mask that hides more secrets.
func (m mask) with(secrets ...string) mask {
	m.secrets = slices.DeleteFunc(slices.Concat(m.secrets, secrets), func(s string) bool { return len(s) < minSecret })
	m.byStart, m.isFirst = map[string][]string{}, new([256]bool)
	for _, s := range m.secrets {
		m.byStart[s[:minSecret]] = append(m.byStart[s[:minSecret]], s)
		m.isFirst[s[0]] = true
	}
	return m
}

// withIDOf returns a mask that also hides the id that a request was sent to, whose hook may have been removed.
func (m mask) withIDOf(r webhook.Request) mask {
	var id string
	hookroute.PathBelow(r.URL, func(candidate string) bool {
		if m.hashes[hookhash.Text(candidate)] {
			id = candidate
		}
		return id != ""
	})
	return m.with(id)
}

// withCredentials returns a mask that also hides the credentials of a request and of its targets, which a program may
// repeat in its answer. It is not for the body, where a sender could hide any text by putting it into a header.
func (m mask) withCredentials(r webhook.Request, targets []string) mask {
	var secrets []string
	for _, h := range r.Headers {
		if m.hidesHeader(h[0]) {
			secrets = append(secrets, formsOf(h[0], h[1])...)
		}
	}
	secrets = append(secrets, credentialsIn(r.URL)...)
	for _, to := range targets {
		secrets = append(secrets, credentialsIn(to)...)
	}
	return m.with(secrets...)
}

// formsOf returns the credential in a header, and what a program reads from it: the password of Basic, or each cookie.
func formsOf(name, value string) []string {
	kind := scheme().FindString(value)
	forms := []string{value[len(kind):]}
	if decoded, err := base64.StdEncoding.DecodeString(forms[0]); err == nil && strings.EqualFold(strings.TrimSpace(kind), "basic") {
		_, password, _ := strings.Cut(string(decoded), ":")
		forms = append(forms, password)
	}
	if strings.EqualFold(name, "Cookie") {
		for _, cookie := range strings.SplitN(value, ";", maxCookies) {
			_, content, _ := strings.Cut(cookie, "=")
			forms = append(forms, content)
		}
	}
	return forms
}

// credentialsIn returns the password of a URL and the credentials in its query, as they are written, decoded and sent.
func credentialsIn(address string) (secrets []string) {
	if u, err := url.Parse(address); err == nil && u.User != nil {
		password, _ := u.User.Password()
		secrets = append(secrets, password, base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+password)))
	}
	for _, found := range urlParameter().FindAllStringSubmatch(address, -1) {
		if isCredential(found[2]) {
			secrets = append(secrets, found[3], unescape(found[3]))
		}
	}
	return secrets
}

// hide returns a text of a body without the secrets.
func (m mask) hide(text string) string { return m.hideFrom(minStartInBody, text) }

// hideFrom returns text without the secrets, and without their starts of at least minStart bytes. Whoever quotes a secret
// may have cut it.
func (m mask) hideFrom(minStart int, text string) string {
	if strings.Contains(text, "/hooks/") {
		text = hookPath().ReplaceAllStringFunc(text, func(path string) string {
			if m.hashes[hookhash.Text(strings.TrimPrefix(path, "/hooks/"))] {
				return "/hooks/" + masked
			}
			return path
		})
	}
	var shown strings.Builder
	end := 0 // of what is masked so far; secrets may overlap
	for i := 0; i+minSecret <= len(text); i++ {
		if !m.isFirst[text[i]] {
			continue
		}
		for _, secret := range m.byStart[text[i:i+minSecret]] {
			n := commonStart(text[i:], secret, max(min(minStart, len(secret)), end+1-i))
			if n == 0 {
				continue
			}
			if i >= end {
				shown.WriteString(text[end:i])
				shown.WriteString(masked)
			}
			end = i + n
		}
	}
	if end == 0 {
		return text
	}
	return shown.String() + text[end:]
}

// commonStart returns the length of the whole characters at the start of text that a secret begins with too. It returns 0
// if fewer than atLeast bytes agree.
func commonStart(text, secret string, atLeast int) int {
	if len(secret) < atLeast || !strings.HasPrefix(text, secret[:atLeast]) {
		return 0
	}
	n := atLeast
	for n < len(text) && (n < len(secret) && text[n] == secret[n] || !utf8.RuneStart(text[n])) {
		n++
	}
	return n
}

// show returns a short text as the page shows it: without the secrets, without the credentials of any URL in it, and with
// its invisible characters escaped.
func (m mask) show(text string) string {
	text = urlPassword().ReplaceAllString(m.hideFrom(minSecret, text), "${1}"+masked+"@")
	text = urlParameter().ReplaceAllStringFunc(text, func(parameter string) string {
		if found := urlParameter().FindStringSubmatch(parameter); isCredential(found[2]) {
			return found[1] + masked
		}
		return parameter
	})
	return terminal.Text(text)
}

// showHeader returns the value of a header as the page shows it.
func (m mask) showHeader(name, value string) string {
	if m.hidesHeader(name) && value != "" {
		return scheme().FindString(value) + masked
	}
	return m.show(value)
}

// showExcerpt is like show for a text that the log may have cut at its start, in the middle of a secret.
func (m mask) showExcerpt(text string) string {
	text = m.hideFrom(minSecret, text)
	for _, secret := range m.secrets {
		for n := min(len(secret)-1, len(text)); n >= minSecret; n-- {
			if end, found := strings.CutPrefix(text, secret[len(secret)-n:]); found {
				text = masked + end
			}
		}
	}
	return m.show(text)
}
