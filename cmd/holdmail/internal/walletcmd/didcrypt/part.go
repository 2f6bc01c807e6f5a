package didcrypt

import (
	"crypto/sha256"
	"io"
	"strconv"
	"strings"
)

// IsPart reports whether the header of an envelope says that it carries a part of a file, and no message of its own. It
// decrypts nothing, and stops reading after the header.
func IsPart(envelope io.Reader) bool {
	h, err := decodeHeader[struct {
		IsPart bool `json:"holdmail_part"`
	}](protectedOf(envelope))
	return err == nil && h.IsPart
}

// PartLink names the envelope that carries one part of a file.
type PartLink struct {
	Digest [sha256.Size]byte // of the envelope
	Bytes  int64             // of the attachment in it
}

// Parts returns the parts of an attachment in their order. It returns nil unless all its links have the form
// part:DIGEST:BYTES.
func (a Attachment) Parts() []PartLink {
	if a.Content != nil {
		return nil
	}
	var parts []PartLink
	for _, link := range a.Links {
		rest, isPart := strings.CutPrefix(link, "part:")
		encoded, digits, _ := strings.Cut(rest, ":")
		digest, errDigest := fromBase64(encoded)
		size, errSize := strconv.ParseUint(digits, 10, 31)
		if !isPart || errDigest != nil || errSize != nil || len(digest) != sha256.Size {
			return nil
		}
		parts = append(parts, PartLink{[sha256.Size]byte(digest), int64(size)})
	}
	return parts
}
