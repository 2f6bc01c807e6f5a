package didcomm

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox/parts"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

// deposit returns a handler that stores an envelope for all its recipients, and answers with the
// given status. It needs no proof. With archive set, it stores the envelope in their archives.
func (a *API) deposit(status int, archive bool) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		start := time.Now()
		if err := a.checkDeclaredSize(w, r); err != nil {
			return err
		}
		body, err := api.Body(r, a.UploadLimit)
		if err != nil {
			return err
		}
		packed, members, err := extractEnvelope(r.Header.Get("Content-Type"), body)
		if err != nil {
			return err
		}
		labels, err := labelsOf(r, members)
		if err != nil {
			return err
		}
		labels.Archive = archive
		if labels.TTL > 0 { // it counts from the beginning of the request, which may be slow
			labels.TTL = max(labels.TTL-time.Since(start), time.Millisecond)
		}
		ids, err := a.Mailbox.Deposit(withReceipts(w, r), packed, labels)
		if errors.Is(err, parts.ErrNoRoomForCopy) {
			return refuseCopy(w)
		}
		if err != nil {
			return refusedBy(w, err)
		}
		request.Of(r).Traffic.Deposited()
		return api.JSON(w, status, deposited{IDs: ids, Recipient: labels.Recipient})
	}
}

// deposited is the response to a deposit or a delivery.
type deposited struct {
	IDs       []string `json:"ids"`
	Recipient string   `json:"recipient,omitempty"` // the only one that the envelope was stored for
	Challenge string   `json:"challenge,omitempty"`
}

// extractEnvelope returns the packed envelope in the body of a deposit, which has one of
// three forms: the envelope itself, a JSON object with the envelope in the string
// "message", or the envelope as a JSON object, from which white space is removed. The
// first form is recognized by its media type. The others are recognized by their content,
// because senders use many media types for them.
//
// In the second form, the members tag and ttl are labels of the envelope. In the others they belong to
// the envelope itself.
//
// A body in any other form is returned unchanged, and the mailbox reports what is wrong
// with it. extractEnvelope overwrites the body.
func extractEnvelope(contentType string, body []byte) (packed []byte, m labelMembers, err error) {
	if isPacked(contentType) {
		return body, labelMembers{}, nil
	}
	var message jsontext.Value
	err = api.Object(body, func(name string, value jsontext.Value) {
		switch name {
		case "message":
			message = value
		case "tag":
			m.tag = value
		case "ttl":
			m.ttl = value
		}
	})
	if err != nil {
		return body, labelMembers{}, nil
	}
	if message.Kind() == jsontext.KindString && len(message) > len(`""`) {
		packed, err = unquoteInPlace(message)
		return packed, m, err
	}
	return compact(body), labelMembers{}, nil
}

// isPacked reports whether a body of this media type is the packed envelope itself.
func isPacked(contentType string) bool {
	media, _, _ := strings.Cut(contentType, ";")
	media = strings.ToLower(strings.TrimSpace(media))
	return media == "application/didcomm-encrypted+json" || strings.HasPrefix(media, "text/")
}

// unquoteInPlace returns the text of a JSON string. It writes the text over the string,
// which is always at least as long.
func unquoteInPlace(message jsontext.Value) ([]byte, error) {
	packed, err := jsontext.AppendUnquote(message[:0], message)
	if err != nil {
		return nil, badRequest(verdict.NotUnicode)
	}
	return packed, nil
}

// compact removes the white space between the tokens of valid JSON, in place. It keeps
// the order of members and the spelling of numbers and strings.
func compact(text []byte) []byte {
	out, inString := text[:0], false
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case inString && c == '\\':
			out = append(out, c)
			i++
			c = text[i]
		case c == '"':
			inString = !inString
		case !inString && (c == ' ' || c == '\t' || c == '\r' || c == '\n'):
			continue
		}
		out = append(out, c)
	}
	return out
}

// labelMembers are the members of a deposit's body that stand beside the message. They are not decoded,
// and count more than the headers.
type labelMembers struct{ tag, ttl jsontext.Value }

// labelsOf returns what the sender says about an envelope: in the path, in headers and in the body.
func labelsOf(r *http.Request, m labelMembers) (l mailbox.Labels, err error) {
	l = deliver.RouteLabels(r.Header)
	l.Persona = r.PathValue("persona")
	if l.Tag, err = tagOf(m.tag, r.Header.Get(deliver.TagHeader)); err != nil {
		return l, refusal(http.StatusBadRequest, policy.CodeTag, err.Error())
	}
	ttl := r.Header.Get(deliver.TTLHeader)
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

// maxSizes is the number of owners of a persona up to which their limits are compared for each deposit.
const maxSizes = 16

// maxSizeDocument ends that comparison at a larger record, which the deposit has not paid for yet.
const maxSizeDocument = 64 << 10

// checkDeclaredSize refuses an envelope for a persona before its body is read, if the declared length shows
// that it is larger than each owner of such a persona allows. The recipients themselves are in the body.
//
// A relay with a list of owners reads the body first: strangers could otherwise find out which personas
// its owners have.
func (a *API) checkDeclaredSize(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("persona")
	if name == "" || a.Policies == nil || a.Serves != nil || !isPacked(r.Header.Get("Content-Type")) || r.Header.Get("Content-Encoding") != "" {
		return nil
	}
	name, err := policy.ParsePersona(name)
	if err != nil {
		return nil // the mailbox refuses it
	}
	largest, err := a.largestEnvelope(r.Context(), name)
	if err != nil || largest == 0 || r.ContentLength <= largest {
		return err
	}
	e := tooLarge(w, largest)
	e.Close = true
	return e
}

// largestEnvelope returns the size of the largest envelope that an owner of the persona accepts, in bytes.
// It returns 0 if the size is not limited, and if there are too many owners to compare.
func (a *API) largestEnvelope(ctx context.Context, persona string) (largest int64, err error) {
	n := 0
	for record, err := range a.Policies.Personas(ctx, persona) {
		if errors.Is(err, storage.ErrDamaged) {
			return 0, nil // a damaged policy is ignored
		}
		if err != nil {
			return 0, err
		}
		limit := constraintsOf(record).MaxEnvelopeBytes
		n++
		if limit == 0 || n > maxSizes || len(record.Document) > maxSizeDocument {
			return 0, nil
		}
		largest = max(largest, limit)
	}
	return largest, nil
}

// constraintsOf returns the constraints in a record. They are its first member, so that the policy need not
// be parsed.
func constraintsOf(record storage.PolicyRecord) (c policy.Constraints) {
	in := jsontext.NewDecoder(bytes.NewBuffer(record.Document))
	_, _ = in.ReadToken() // the opening brace
	if name, err := in.ReadToken(); err != nil || name.String() != "constraints" || json.UnmarshalDecode(in, &c) != nil {
		return policy.Constraints{}
	}
	return c
}

// coded is the body of an error that programs tell apart by its code.
type coded struct {
	Error      string  `json:"error"`
	Code       string  `json:"code"`
	ReasonCode *uint16 `json:"reason_code,omitempty"`
	Revision   *uint64 `json:"revision,omitempty"`
}

// refusal returns a response with a code.
func refusal(status int, code, message string) *api.Error {
	return &api.Error{Status: status, Message: message, Body: coded{Error: message, Code: code}}
}

// tooLarge returns the response to an envelope of more than the maxBytes that its recipient allows.
func tooLarge(w http.ResponseWriter, maxBytes int64) *api.Error {
	posting.Limit{Name: posting.Policy, Bytes: maxBytes}.Set(w.Header())
	return refusal(http.StatusRequestEntityTooLarge, mailbox.EnvelopeTooLarge, "the envelope is larger than its recipient allows")
}

// refuseCopy answers a copy of a part that finds no room. Relays of all releases give up a copy after a 413, while whole
// messages would wait behind it after a 429. It is no *api.Error: holdmail status would list it among the refused requests.
func refuseCopy(w http.ResponseWriter) error {
	posting.Limit{Name: posting.Space}.Set(w.Header())
	return api.JSON(w, http.StatusRequestEntityTooLarge, coded{Error: parts.ErrNoRoomForCopy.Error(), Code: mailbox.EnvelopeTooLarge})
}

// refusedBy returns the response to a deposit that the recipients' policies refuse. It returns all other
// errors unchanged.
func refusedBy(w http.ResponseWriter, err error) error {
	r, ok := errors.AsType[*mailbox.Refusal](err)
	if !ok {
		return err
	}
	switch r.Code {
	case mailbox.EnvelopeTooLarge:
		return tooLarge(w, r.MaxBytes)
	case mailbox.PersonaNotActive:
		return refusal(http.StatusNotFound, r.Code, "the recipient has no such persona")
	}
	e := refusal(http.StatusForbidden, r.Code, r.Error())
	e.Body = coded{Error: r.Error(), Code: r.Code, ReasonCode: &r.Reason}
	return e
}
