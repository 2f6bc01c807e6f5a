package openpayload

import (
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/status"
)

// Code tells a client what became of its call. Programs may rely on it.
type Code string

// The codes of envelopes that were accepted.
const (
	Accepted     Code = "accepted"
	Staged       Code = "staged" // a chunk of a set that is not complete
	SetDelivered Code = "chunk_set_delivered"
)

// The codes of envelopes that were refused.
const (
	InvalidJSON       Code = "invalid_json"
	InvalidEnvelope   Code = "invalid_envelope"
	InvalidTag        Code = "invalid_tag"
	InvalidTTL        Code = "invalid_ttl"
	InvalidTarget     Code = "invalid_target"
	PolicyRejected    Code = "policy_rejected"
	RecipientNotFound Code = "recipient_not_found"
	MessageConflict   Code = "message_conflict"
	ChunkConflict     Code = "chunk_conflict"
	EnvelopeTooLarge  Code = "envelope_too_large"
	PayloadTooLarge   Code = "payload_too_large"
	UnsupportedMedia  Code = "unsupported_media_type"
	PersonaNotActive  Code = "persona_not_active"
	NoDeliveryRoute   Code = "no_delivery_route"
	DeliveryFailed    Code = "delivery_failed"
	StagingFull       Code = "staging_full"
)

// The codes of the directory.
const (
	InvalidDID          Code = "invalid_did"
	InvalidDocument     Code = "invalid_document"
	InvalidAlias        Code = "invalid_alias"
	InvalidSignature    Code = "invalid_signature"
	V2ProofRequired     Code = "v2_proof_required"
	RequestExpired      Code = "request_expired"
	NonceMismatch       Code = "nonce_mismatch"
	DIDExists           Code = "did_exists"
	DIDNotFound         Code = "did_not_found"
	DIDDeactivated      Code = "did_deactivated"
	AliasTaken          Code = "alias_taken"
	EntryExists         Code = "entry_exists"
	PersonaTaken        Code = "persona_taken"
	PersonaNotFound     Code = "persona_not_found"
	RecipientKeyMissing Code = "recipient_key_missing"
	DirectoryFull       Code = "directory_full"
)

// The codes of DNS personas.
const (
	ChallengeNotFound     Code = "challenge_not_found"
	ChallengeExpired      Code = "challenge_expired"
	DNSVerificationFailed Code = "dns_verification_failed"
)

// The codes of proofs, and those that any call can have.
const (
	InvalidProof   Code = "invalid_proof"
	StaleProof     Code = "stale_proof"
	ReplayedProof  Code = "replayed_proof"
	NotAuthorized  Code = "not_authorized"
	InvalidRequest Code = "invalid_request"
	NotFound       Code = "not_found"
	RateLimited    Code = "rate_limited"
	StorageFull    Code = "storage_full"
	Unavailable    Code = "unavailable"
)

// Refusal is an error for the client.
type Refusal struct {
	Code       Code
	Message    string // for people. It is logged, so it has nothing that a client has chosen
	ReasonCode *int   // of the rule, for PolicyRejected
	Hiding     status.Hiding
}

// Error implements error.
func (r *Refusal) Error() string { return r.Message }

// Errorf returns a *Refusal with this code.
func (c Code) Errorf(format string, args ...any) error {
	return &Refusal{Code: c, Message: fmt.Sprintf(format, args...)}
}

// CodeOf returns the code of a *Refusal, and "" for any other error.
func CodeOf(err error) Code {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r.Code
	}
	return ""
}
