package didcrypt

import (
	"crypto/sha256"
	"io"
)

// Repeats returns the digest of the first envelope with the same message, if the header of an envelope names one. A
// sender does that if it encrypts a message anew that may have arrived. Nothing proves the claim, so a reader may drop
// another envelope for it only after comparing their messages.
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
