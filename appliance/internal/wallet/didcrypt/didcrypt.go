// Package didcrypt encrypts and opens DIDComm v2 messages (DIDComm Messaging v2.1).
//
// It opens no file and no connection: the caller supplies the secrets and looks up the documents of DIDs. Only the
// commands of a mailbox's owner use it. The relay has no keys, and must not import it.
package didcrypt

import (
	"crypto/ecdh"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/did"
)

// MediaType is the media type of an envelope.
const MediaType = "application/didcomm-encrypted+json"

// The errors of Open. They are wrapped with a reason, which quotes at most a few escaped characters of the
// envelope.
var (
	// ErrMalformed means that an envelope, or the message in it, does not have the required form.
	ErrMalformed = errors.New("not a valid DIDComm v2 message")
	// ErrVersion1 means that an envelope is in the format of Aries RFC 0019.
	ErrVersion1 = errors.New("this is a DIDComm v1 envelope, and only DIDComm v2 is supported")
	// ErrUnsupported means that an envelope needs an algorithm that this package lacks.
	ErrUnsupported = errors.New("the envelope uses an unsupported algorithm")
	// ErrNotForUs means that an envelope, or the message in it, names only other recipients.
	ErrNotForUs = errors.New("the message is not addressed to this identity")
	// ErrDecrypt stands for every failure of the ciphers, so that an attacker cannot tell them apart.
	ErrDecrypt = errors.New("the envelope cannot be decrypted: it was changed, or made with other keys than it names")
	// ErrFalseSender means that a message names a sender that its keys contradict.
	ErrFalseSender = errors.New("the message names a false sender")
)

// The errors of sending. They are wrapped with a reason.
var (
	// ErrNoKey means that a recipient or a mediator lacks a key that this package can encrypt for.
	ErrNoKey = errors.New("the DID has no key to encrypt for")
	// ErrRoute means that a route does not lead to an HTTP endpoint.
	ErrRoute = errors.New("the DID's endpoint cannot be used")
)

// SenderError means that an envelope stays closed because the Lookup of its sender failed or was declined.
type SenderError struct {
	Sender did.ID // as the envelope claims
	Err    error  // of the Lookup
}

func (e *SenderError) Error() string { return "the sender's keys are unknown: " + e.Err.Error() }

// Unwrap returns the error of the Lookup.
func (e *SenderError) Unwrap() error { return e.Err }

// Secret is the private half of a key in the keyAgreement of a DID.
type Secret struct {
	KeyID string // with the DID
	Key   *ecdh.PrivateKey
}

// Lookup returns the keys and routes of a DID. did.ID.Party is a Lookup that needs no network.
type Lookup func(did.ID) (did.Party, error)

// because wraps one of the errors of this package with a reason.
func because(kind error, reason string) error { return fmt.Errorf("%w: %s", kind, reason) }

// unsupported returns ErrUnsupported for the value of a header.
func unsupported(header, value string) error {
	return fmt.Errorf("%w: %s is %+.40q", ErrUnsupported, header, value)
}

// owns reports whether name, which is a DID or a key id, belongs to id in any of its forms.
func owns(id did.ID, name string) bool {
	other, err := did.OfKeyID(name)
	return err == nil && other.Canonical() == id.Canonical()
}
