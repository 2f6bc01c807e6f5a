package resolve

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
)

// response has the members of a Gatekeeper's response that are used here. For an unknown
// DID, a Gatekeeper answers 200 with an empty document and an error in the metadata.
// Older versions, and proxies in front of them, answer 404 with a plain error.
type response struct {
	Document   json.RawMessage `json:"didDocument"`
	Resolution struct {
		Error string `json:"error"`
	} `json:"didResolutionMetadata"`
	Error string `json:"error"`
}

// errOtherDID means that a Gatekeeper did not answer with the document that it was asked for.
var errOtherDID = fmt.Errorf("%w: the Gatekeeper's document belongs to another DID", ErrNotFound)

// noNode is the error of a relay that has no node, and so knows nothing about any DID.
type noNode struct{ error }

// Unwrap adds errors.ErrUnsupported, by which a caller knows that it must ask elsewhere.
func (e noNode) Unwrap() []error { return []error{e.error, errors.ErrUnsupported} }

// parseResponse returns the text of the document in a Gatekeeper's response. It returns
// ErrNotFound only if the response says explicitly that the DID does not exist. If the
// Gatekeeper's URL is wrong or the Gatekeeper is broken, a wallet must not be told that
// its signature is bad.
func parseResponse(status int, body []byte) ([]byte, error) {
	switch status {
	case http.StatusOK, http.StatusBadRequest, http.StatusNotFound, http.StatusGone:
	default:
		return nil, fmt.Errorf("%w: the Gatekeeper answered %d", ErrUnreachable, status)
	}
	var r response
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, fmt.Errorf("%w: the Gatekeeper's answer (%d) is not the JSON of a Gatekeeper", ErrUnreachable, status)
	}
	switch {
	case r.Resolution.Error == "internalError":
		return nil, fmt.Errorf("%w: the Gatekeeper reports an internal error", ErrUnreachable)
	case r.Error == "no such call":
		return nil, noNode{fmt.Errorf("%w: a relay answers in the place of the Gatekeeper (%d)", ErrUnreachable, status)}
	case r.Resolution.Error != "", status != http.StatusOK && r.Error != "":
		return nil, fmt.Errorf("%w: according to the Gatekeeper (%d)", ErrNotFound, status)
	case status != http.StatusOK, r.Document == nil, string(r.Document) == "null":
		return nil, fmt.Errorf("%w: the Gatekeeper's answer (%d) has no didDocument", ErrUnreachable, status)
	}
	return r.Document, nil
}

// matches reports whether a document with the id stated can be the document of id. A
// Gatekeeper identifies a DID by its last segment and replaces the rest with its own
// prefix (did:cid:x for did:test:x), so only the last segments are compared. The mailbox
// always belongs to the DID in the request.
func matches(stated string, id did.ID) bool {
	return stated == "" || lastSegment(stated) == lastSegment(string(id))
}

func lastSegment(s string) string { return s[strings.LastIndexByte(s, ':')+1:] }
