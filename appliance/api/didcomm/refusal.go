package didcomm

import (
	"errors"
	"net/http"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/internal/posting"
	"github.com/holdmail/holdmail/appliance/mailbox"
)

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
