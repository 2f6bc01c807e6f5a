package payloads

import (
	"errors"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
)

// coded gives the errors of h the form that the tools read. Those for the relay read "code", and the others "error".
func coded(class ratelimit.Class, h api.Handler) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Cache-Control", "no-store")
		err := h(w, r)
		e, refusal := responseTo(err, class)
		if refusal == nil {
			return err
		}
		details := object{}
		if refusal.ReasonCode != nil {
			details["reason_code"] = *refusal.ReasonCode
		}
		e.Body = object{"success": false, "code": refusal.Code, "error": refusal.Code, "message": refusal.Message, "details": details}
		return &e
	}
}

// responseTo returns the response to an error, without a body. The refusal is nil if the error is a bug, or nil.
func responseTo(err error, class ratelimit.Class) (api.Error, *openpayload.Refusal) {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return *e, &openpayload.Refusal{Code: codeOf(e.Status, class), Message: e.Message}
	}
	if r, ok := errors.AsType[*openpayload.Refusal](err); ok {
		return api.Error{Status: statusOf(r.Code), Message: r.Message, Hiding: r.Hiding}, r
	}
	if r := troubleOf(err); r != nil {
		return api.Error{Status: statusOf(r.Code), Message: r.Message, RetryAfter: 10 * time.Second, Cause: err}, r
	}
	return api.Error{}, nil
}

// troubleOf returns the refusal for an error of this machine, or nil.
func troubleOf(err error) *openpayload.Refusal {
	for _, full := range []error{storage.ErrDiskFull, storage.ErrMemoryFull} {
		if errors.Is(err, full) {
			return &openpayload.Refusal{Code: openpayload.StorageFull, Message: full.Error()}
		}
	}
	for _, trouble := range []error{
		storage.ErrReopening, storage.ErrBroken, storage.ErrDamaged, storage.ErrNotReplicated, storage.ErrNotAnswering, storage.ErrUnavailable,
		storage.ErrClosed, storage.ErrGone, membudget.ErrBusy, membudget.ErrPreempted,
	} {
		if errors.Is(err, trouble) {
			return &openpayload.Refusal{Code: openpayload.Unavailable, Message: trouble.Error()}
		}
	}
	return nil
}

// codeOf returns the code for a refusal that all APIs have, such as a spent budget.
func codeOf(status int, class ratelimit.Class) openpayload.Code {
	switch {
	case status == http.StatusRequestEntityTooLarge && class == ratelimit.Deposit:
		return openpayload.EnvelopeTooLarge
	case status == http.StatusUnsupportedMediaType:
		return openpayload.UnsupportedMedia
	case status == http.StatusTooManyRequests:
		return openpayload.RateLimited
	case status == http.StatusServiceUnavailable:
		return openpayload.Unavailable
	}
	return openpayload.InvalidRequest
}

func statusOf(c openpayload.Code) int {
	switch c {
	case openpayload.SetDelivered:
		return http.StatusOK
	case openpayload.Accepted, openpayload.Staged:
		return http.StatusAccepted
	case openpayload.InvalidProof, openpayload.StaleProof, openpayload.ReplayedProof:
		return http.StatusUnauthorized
	case openpayload.PolicyRejected, openpayload.InvalidSignature, openpayload.NotAuthorized:
		return http.StatusForbidden
	case openpayload.RecipientNotFound, openpayload.DIDNotFound, openpayload.PersonaNotFound, openpayload.ChallengeNotFound,
		openpayload.NotFound:
		return http.StatusNotFound
	case openpayload.ChallengeExpired:
		return http.StatusGone
	case openpayload.MessageConflict, openpayload.ChunkConflict, openpayload.NonceMismatch, openpayload.DIDExists,
		openpayload.DIDDeactivated, openpayload.AliasTaken, openpayload.EntryExists, openpayload.PersonaTaken:
		return http.StatusConflict
	case openpayload.EnvelopeTooLarge, openpayload.PayloadTooLarge:
		return http.StatusRequestEntityTooLarge
	case openpayload.UnsupportedMedia:
		return http.StatusUnsupportedMediaType
	case openpayload.PersonaNotActive, openpayload.NoDeliveryRoute, openpayload.RecipientKeyMissing, openpayload.DNSVerificationFailed:
		return http.StatusUnprocessableEntity
	case openpayload.RateLimited:
		return http.StatusTooManyRequests
	case openpayload.DeliveryFailed:
		return http.StatusBadGateway
	case openpayload.Unavailable:
		return http.StatusServiceUnavailable
	case openpayload.StagingFull, openpayload.StorageFull, openpayload.DirectoryFull:
		return http.StatusInsufficientStorage
	}
	return http.StatusBadRequest
}
