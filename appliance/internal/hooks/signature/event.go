package signature

import (
	"bytes"
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// HasTypes reports whether the sender names the type of its events.
func (s Sender) HasTypes() bool { return s.typeHeader != "" || len(s.typeFields) > 0 }

// hasTwoNames reports whether the sender has one name for a type in the body, and another in a header.
func (s Sender) hasTwoNames() bool { return s.typeHeader != "" && len(s.typeFields) > 0 }

// Types returns the names of the type of an event: the one in its body, and then the one in its header.
func (s Sender) Types(r webhook.Request) (names []string) {
	if _, name := s.typeIn(r.Body); name != "" {
		names = append(names, name)
	}
	if name, err := header(r, s.typeHeader); err == nil && name != "" {
		names = append(names, name)
	}
	return names
}

// typeIn returns the type in a body and its field, or empty strings.
func (s Sender) typeIn(body []byte) (field, name string) {
	if len(s.typeFields) == 0 {
		return "", ""
	}
	document := eventfilter.DocumentOf(body)
	for _, field := range s.typeFields {
		if name, _ := document.Find(strings.Split(field, ".")); name != "" {
			return field, name
		}
	}
	return "", ""
}

// ResendID returns what an event and its resends have in common, if the headers show a sender that signs each anew: an id in
// the body, or an id in a header together with the body. id is "" if there is none. named is the sender that the hook names.
func ResendID(r webhook.Request, named string) (id string, body []byte) {
	for _, s := range senders() {
		signed, err := header(r, s.signedIDHeader)
		isIgnored := s.onlyIfNamed && s.Name != named
		if s.signedIDHeader == "" || err != nil || isIgnored {
			continue
		}
		if prefix, isID := strings.CutSuffix(s.signedIDHeader, "Id"); isID {
			if len(r.Values(prefix+"Timestamp")) > 0 { // other senders may mean the webhook by that id
				return signed, r.Body
			}
		} else if id, _ := eventfilter.DocumentOf(r.Body).Find([]string{s.idField}); id != "" && id != "null" {
			return id, nil
		}
	}
	return "", nil
}

// IsPing reports whether a request is the event with which some sender tests a URL.
func IsPing(r webhook.Request) bool {
	return slices.ContainsFunc(senders(), func(s Sender) bool {
		name, _ := header(r, s.typeHeader)
		return name != "" && name == s.pingType
	})
}

// IsPush reports whether a type of event is some forge's name for a push. Unlike other events, all pushes have the same fields.
func IsPush(name string) bool {
	return slices.Contains([]string{"push", "push hook", "tag_push", "tag push hook", "repo:push", "repo:refs_changed"}, strings.ToLower(name))
}

// IsChallenge reports whether a request is the sender's check of a new URL, which the program must answer. The zero
// Sender knows the checks of the senders that are not in the table, too.
func (s Sender) IsChallenge(r webhook.Request) bool {
	if s.Name != "" {
		return s.isChallenge != nil && s.isChallenge(r)
	}
	query, _ := url.ParseQuery(r.Query()) // it has the parameters that are well formed
	switch {
	case r.Method == http.MethodGet: // Meta and WebSub, Dropbox, X, WeChat
		return slices.ContainsFunc([]string{"hub.challenge", "challenge", "crc_token", weChatEcho}, query.Has)
	case query.Has("validationToken"): // Microsoft Graph
		return true
	case slices.Contains(r.Values("Twitch-Eventsub-Message-Type"), "webhook_callback_verification"):
		return true
	}
	return isSlackChallenge(r) || hasField(r, "event", "endpoint.url_validation") // Zoom
}

// HasChallenges reports whether IsChallenge is true for some request.
func (s Sender) HasChallenges() bool { return s.Name == "" || s.isChallenge != nil }

// ChallengeValue returns the value that the sender of a challenge wants back, or "". X and Zoom want a signature instead.
func ChallengeValue(r webhook.Request) string {
	if !(Sender{}).IsChallenge(r) {
		return ""
	}
	query, _ := url.ParseQuery(r.Query()) // it has the parameters that are well formed
	inBody, _ := eventfilter.DocumentOf(r.Body).Find([]string{"challenge"})
	return cmp.Or(inBody, query.Get("hub.challenge"), query.Get("challenge"), query.Get("validationToken"), query.Get(weChatEcho))
}

func isSlackChallenge(r webhook.Request) bool { return hasField(r, "type", "url_verification") }

// maxChallenge is the size in bytes above which a body is an event, and need not be read.
const maxChallenge = 4 << 10

func hasField(r webhook.Request, name, want string) bool {
	if len(r.Body) > maxChallenge || !bytes.Contains(r.Body, []byte(want)) {
		return false
	}
	value, _ := eventfilter.DocumentOf(r.Body).Find([]string{name})
	return value == want
}
