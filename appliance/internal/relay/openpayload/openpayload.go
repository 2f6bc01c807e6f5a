// Package openpayload has what all parts of the OpenPayload protocol share: envelopes, their limits, and the codes of
// refusals. The packages below it are the parts. docs/openpayload.md describes them.
//
// It reads the public members of an envelope and never decodes its payload. It knows neither HTTP nor the store.
package openpayload

import (
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/policy"
)

// MaxEnvelopeBytes is the size limit of an envelope as it is sent.
const MaxEnvelopeBytes = 25 << 20

// Ceilings returns the constraints that apply to all messages, if they are kept for at most ttl.
func Ceilings(ttl time.Duration) policy.Constraints {
	return policy.Constraints{
		CacheSeconds:     int64(ttl / time.Second),
		MaxEnvelopeBytes: MaxEnvelopeBytes,
		MaxMessageBytes:  16 << 20,
		MaxChunkBytes:    2 << 20,
		MaxReplicas:      4,
	}
}

// Shelf is where a recipient fetches messages. Its name is in paths and in proofs.
type Shelf string

// The shelves. Acknowledging a message on one leaves it on the other.
const (
	Cache   Shelf = "cache"
	Archive Shelf = "archive"
)

// ServiceType returns the type of the services that have this shelf.
func (s Shelf) ServiceType() string {
	if s == Archive {
		return policy.ArchiveService
	}
	return policy.CacheService
}

// Paths below the URL of a relay that take envelopes.
const (
	RelayPath   = "/relay"
	ArchivePath = "/archive/store" // for the archive alone
)

// IsUUID reports whether text is a UUID in lower case with hyphens. Other spellings would give a message several ids.
func IsUUID(text string) bool {
	id, err := uuid.Parse(text)
	return err == nil && id.String() == text
}
