package posting

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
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
	return (a.Status == http.StatusNotFound || a.Status == http.StatusMethodNotAllowed) && !verdict.IsByRelay(a.Status, a.Body)
}

// isWrongPath reports whether the server may take the envelope at another path.
func (a Answer) isWrongPath() bool {
	statuses := []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed}
	return slices.Contains(statuses, a.Status) && !verdict.IsByRelay(a.Status, a.Body)
}

// Texts with which a closed relay refuses strangers.
const (
	NotKept   = verdict.NotKept
	NotServed = verdict.NotServed
)

// Unresolved is the text of the 503 for a proof of a DID that the relay cannot look up.
const Unresolved = "the DID cannot be resolved now"

// NameHeader has the value NameIsHidden if a relay has an onion name, and shows no name here.
const (
	NameHeader   = "Holdmail-Name"
	NameIsHidden = "hidden"
)

// GatekeeperPath is where a relay says why it cannot look up a DID. The answer is a GatekeeperState.
const GatekeeperPath = "/api/v1/gatekeeper-state"

// GatekeeperState has one of the states below.
type GatekeeperState struct {
	State string `json:"state"`
}

// The states of a relay's Gatekeeper.
const (
	GatekeeperOff     = "off"     // HOLDMAIL_RESOLVERS does not name it
	GatekeeperMissing = "missing" // none is set, and none has answered at the default address
	GatekeeperDown    = "down"    // the last lookup has failed
	GatekeeperUp      = "up"
)

func (a Answer) refusal() (text, code string) {
	var body struct{ Error, Code string }
	if a.Err == nil || json.Unmarshal(a.Body, &body) != nil {
		return "", ""
	}
	return body.Error, body.Code
}

// Denies reports whether the body of a 2xx speaks against it: a web page, or JSON with an error or without success.
func (a Answer) Denies() bool {
	var body struct{ Error, Success json.RawMessage }
	if json.Unmarshal(a.Body, &body) != nil {
		return a.isPage()
	}
	hasError := !slices.Contains([]string{"", "null", "false", `""`, "0"}, string(body.Error))
	return a.isPage() || hasError || string(body.Success) == "false"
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
