package verdict

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
)

// Texts of holdmail's refusals. Wallets and relays of all releases recognize them, so they must not change.
const (
	// NotKept begins the text with which a closed relay refuses mail for a stranger.
	NotKept = "this relay keeps mail only for the owners on its list"
	// NotServed is the text with which a closed relay refuses a stranger's call, such as a delivery.
	NotServed = "this relay does this only for the owners on its list"
	// OverLimit begins the text of a 413. The limit follows, in bytes.
	OverLimit = "body is over the limit of "
	// DeliveryFailed is the format of the text of a 502, with the other relay and the reason.
	DeliveryFailed = "delivery to %s failed: %s"

	NotEnvelope  = "not a DIDComm encrypted envelope"
	NoOwner      = "nobody can prove control of the recipient's DID"
	NotUTF8      = "body is not UTF-8"
	CutOff       = "body ended early"
	BadEncoding  = "content encoding is not one of "
	NotUnicode   = "message is not Unicode text"
	NotBareDID   = "did is not a bare DID"
	NoEndpoint   = "endpoint and message are required"
	BadEndpoint  = "invalid endpoint URL"
	NotHTTPS     = "clearnet endpoint must use https"
	BadSignature = "signature verification failed"
	NoSuchCall   = "no such call"
)

// IsByRelay reports whether an answer with an error status is the word of a relay, and not of a proxy in front of one.
//
// Servers of all kinds refuse in JSON, so only the relays' own texts and codes count. A refusal that is missing here costs
// more tries, while a wrong match would cost the message. With a status that invites a retry, any error in JSON counts.
func IsByRelay(status int, body []byte) bool {
	r := parseRefusal(body)
	switch {
	case status < http.StatusBadRequest:
		return false
	case invitesRetry(status):
		return r.Error != "" || r.isCoded()
	}
	return r.isAboutEnvelope() || r.isAboutCall() || r.isOpenPayloads()
}

// RefusesEnvelope reports whether a body says that holdmail or the reference relay has read an envelope, and has refused
// it for its form or its recipients.
func RefusesEnvelope(body []byte) bool { return parseRefusal(body).isAboutEnvelope() }

// refusal is the body of an answer. It is zero unless that is a JSON object with members of these types.
type refusal struct {
	Error, Code string

	// OpenPayload has these too.
	Success *bool
	Message json.RawMessage
}

func parseRefusal(body []byte) (r refusal) {
	if json.Unmarshal(body, &r) != nil {
		return refusal{}
	}
	return r
}

func (r refusal) beginsWith(texts ...string) bool {
	return slices.ContainsFunc(texts, func(start string) bool { return strings.HasPrefix(r.Error, start) })
}

// isAboutEnvelope knows only one text of the reference relay, because that relay also answers 400 while its Redis is down.
func (r refusal) isAboutEnvelope() bool {
	return slices.Contains([]string{"policy_rejected", "persona_not_active", "invalid_tag", "invalid_ttl"}, r.Code) ||
		r.beginsWith(NotKept, NotEnvelope, NoOwner, "Error: Not a DIDComm encrypted message")
}

// isAboutCall reports whether a relay refuses the size or the encoding of a request, or a delivery that it was asked for.
func (r refusal) isAboutCall() bool {
	return r.Code == "envelope_too_large" || r.beginsWith(
		OverLimit, NotUTF8, NotUnicode, BadEncoding,
		NotServed, NotBareDID, NoEndpoint,
		BadEndpoint, NotHTTPS, "endpoint is no address to deliver to",
	)
}

// isCoded reports whether r has the form of OpenPayload's refusals, which many gateways use too.
func (r refusal) isCoded() bool { return r.Success != nil && !*r.Success && r.Code != "" }

// isOpenPayloads reports whether r has a code with which OpenPayload refuses envelopes.
func (r refusal) isOpenPayloads() bool {
	const cutOff = `"` + CutOff + `"` // the way has failed, and not the envelope
	if !r.isCoded() || string(r.Message) == cutOff {
		return false
	}
	codes := []string{
		"invalid_json", "invalid_envelope", "invalid_target", "recipient_not_found", "message_conflict", "chunk_conflict",
		"payload_too_large", "unsupported_media_type", "no_delivery_route", "did_not_found", "did_deactivated",
	}
	// The other codes are not in the table of the protocol. holdmail repeats a code as the error.
	others := []string{"invalid_request", "invalid_did", "invalid_alias", "persona_not_found", "recipient_key_missing"}
	return slices.Contains(codes, r.Code) || r.Error == r.Code && slices.Contains(others, r.Code)
}
