package didcrypt

import (
	"crypto/sha256"
	"io"
)

// Repeats returns the digest of an earlier envelope with the same message, if the header of an envelope names one. The
// form does that if it sends a draft in parts that may have arrived whole. Nothing proves the claim, so a reader may
// drop only the envelope that makes it.
func Repeats(envelope io.Reader) (digest [sha256.Size]byte, ok bool) {
	h, errHeader := decodeHeader[struct {
		Repeats string `json:"holdmail_repeats"`
	}](protectedOf(envelope))
	named, errDigest := fromBase64(h.Repeats)
	if errHeader != nil || errDigest != nil || len(named) != sha256.Size {
		return digest, false
	}
	return [sha256.Size]byte(named), true
}
