package didcomm

import (
	"net/http"
	"net/url"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/appliance/outbound"
	"github.com/holdmail/holdmail/appliance/policy"
)

// labelMembers are the members of a deposit's body that stand beside the message. They are not decoded,
// and count more than the headers.
type labelMembers struct{ tag, ttl jsontext.Value }

// labelsOf returns what the sender says about an envelope: in the path, in headers and in the body.
func labelsOf(r *http.Request, m labelMembers) (l mailbox.Labels, err error) {
	l = outbound.RouteLabels(r.Header)
	l.Persona = r.PathValue("persona")
	if l.Tag, err = tagOf(m.tag, r.Header.Get(outbound.TagHeader)); err != nil {
		return l, refusal(http.StatusBadRequest, policy.CodeTag, err.Error())
	}
	ttl := r.Header.Get(outbound.TTLHeader)
	if isGiven(m.ttl) && !isZero(m.ttl) {
		var isText bool
		if ttl, isText = api.String(m.ttl); !isText {
			ttl = string(m.ttl) // a number of seconds, or invalid
		}
	} else if ttl == "" {
		return l, nil
	}
	if l.TTL, err = policy.ParseTTL(ttl); err != nil {
		return l, refusal(http.StatusBadRequest, policy.CodeTTL, err.Error())
	}
	return l, nil
}

// tagOf returns the tag in a member or else in a header, and "" if there is neither.
func tagOf(member jsontext.Value, header string) (string, error) {
	if isGiven(member) {
		tag, _ := api.String(member) // any other value gives "", which is no valid tag
		return tag, policy.CheckTag(tag)
	}
	if header == "" {
		return "", nil
	}
	tag, err := url.PathUnescape(header)
	if err != nil {
		return "", err
	}
	return tag, policy.CheckTag(tag)
}

// isGiven reports whether a member is there and not null.
func isGiven(member jsontext.Value) bool { return member != nil && member.Kind() != jsontext.KindNull }

// isZero reports whether a member is the number 0, which many encoders write for a field that is not set.
func isZero(member jsontext.Value) bool {
	if member.Kind() != jsontext.KindNumber {
		return false
	}
	n, err := strconv.ParseFloat(string(member), 64)
	return err == nil && n == 0
}
