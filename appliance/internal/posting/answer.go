package posting

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
)

// Answer is the result of one post.
type Answer struct {
	Status    int    // 0 if there was no answer
	MediaType string // the header Content-Type
	Body      []byte
	Err       error // not nil unless the status is 2xx
}

// IDs returns the message ids in a relay's confirmation, and nil for any other answer.
func (a Answer) IDs() []string {
	var receipt struct {
		IDs []string `json:"ids"`
	}
	if a.Err != nil || json.Unmarshal(a.Body, &receipt) != nil {
		return nil
	}
	return receipt.IDs
}

// IsMissing reports whether the server takes no posts at this path.
func (a Answer) IsMissing() bool {
	return (a.Status == http.StatusNotFound || a.Status == http.StatusMethodNotAllowed) && !a.isRelaysRefusal()
}

// isWrongPath reports whether the server may take the envelope at another path.
func (a Answer) isWrongPath() bool {
	statuses := []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed}
	return slices.Contains(statuses, a.Status) && !a.isRelaysRefusal()
}

// NotKept begins the text with which a closed relay refuses mail for a stranger.
const NotKept = "this relay keeps mail only for the owners on its list"

// NotServed is the text with which a closed relay refuses a stranger's call, such as a delivery.
const NotServed = "this relay does this only for the owners on its list"

// isRelaysRefusal reports whether holdmail or the reference relay has read the envelope and refused it.
// Other servers answer unknown paths with {"error": ...} too, so only the relays' own texts and codes count.
// A refusal that is missing here costs one more post, while a wrong match would cost the message.
func (a Answer) isRelaysRefusal() bool {
	text, code := a.refusal()
	texts := []string{NotKept, "not a DIDComm encrypted envelope", "nobody can prove control of the recipient's DID", "Error: Not a DIDComm encrypted message"}
	codes := []string{"policy_rejected", "persona_not_active", "invalid_tag", "invalid_ttl"}
	return slices.Contains(codes, code) || slices.ContainsFunc(texts, func(start string) bool { return strings.HasPrefix(text, start) })
}

// IsByRelay reports whether a refusal is the word of a relay or an agent, and not of a proxy in front of one. Servers of
// all kinds deny access, paths and sizes in JSON, so with those statuses only the relays' own texts count.
func (a Answer) IsByRelay() bool {
	switch text, _ := a.refusal(); a.Status {
	case http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusForbidden, http.StatusProxyAuthRequired,
		http.StatusNotFound, http.StatusMethodNotAllowed:
		return a.isRelaysRefusal() || text == NotServed
	case http.StatusRequestEntityTooLarge:
		return a.Limit(nil) != Limit{}
	default:
		return text != ""
	}
}

func (a Answer) refusal() (text, code string) {
	var body struct{ Error, Code string }
	if a.Err == nil || json.Unmarshal(a.Body, &body) != nil {
		return "", ""
	}
	return body.Error, body.Code
}

// denies reports whether the body of a 2xx speaks against it: a web page, or JSON with an error.
func (a Answer) denies() bool {
	var body struct {
		Error json.RawMessage `json:"error"`
	}
	hasError := json.Unmarshal(a.Body, &body) == nil && !slices.Contains([]string{"", "null", "false", `""`, "0"}, string(body.Error))
	return a.isPage() || hasError
}

// isPage reports whether the body is a web page. Some frameworks label every text as HTML, so after a 202
// only markup counts.
func (a Answer) isPage() bool {
	body := bytes.TrimSpace(bytes.TrimPrefix(a.Body, []byte("\uFEFF")))
	if len(body) == 0 || a.isJSON() {
		return false
	}
	return body[0] == '<' || a.Status != http.StatusAccepted && strings.Contains(strings.ToLower(a.MediaType), "html")
}

// isJSON reports whether the body is a JSON object, or another JSON value that is labelled as JSON.
func (a Answer) isJSON() bool {
	isObject := bytes.HasPrefix(bytes.TrimSpace(a.Body), []byte("{"))
	return json.Valid(a.Body) && (isObject || strings.Contains(strings.ToLower(a.MediaType), "json"))
}
