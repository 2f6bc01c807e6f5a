// Package contentid derives a UUID from the digest of some content. Stored files have these ids as their names.
package contentid

import (
	"crypto/sha256"
	"uuid"
)

// Of returns the name-based UUID of version 8 (RFC 9562, appendix B.2) for a digest, in the nil namespace.
func Of(digest [sha256.Size]byte) string {
	namespace := uuid.Nil()
	sum := sha256.Sum256(append(namespace[:], digest[:]...))
	id := uuid.UUID(sum[:len(namespace)])
	id[6] = id[6]&0x0f | 0x80 // the version
	id[8] = id[8]&0x3f | 0x80 // the variant
	return id.String()
}
