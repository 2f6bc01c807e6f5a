package didcrypt

import (
	"crypto/sha256"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// SealPart returns the envelope for a piece of a file, which is the part with this number of so many. It proves no sender:
// the message that links to it does.
func SealPart(file string, number, count int, piece []byte, to did.Party) ([]byte, error) {
	const text = "Part %d of %d of %s. A current holdmail joins the parts by itself. Otherwise, save them all, and join them in order with cat."
	m := Basic("", to.ID, fmt.Sprintf(text, number, count, file), time.Now())
	m.Attachments = []Attachment{{ID: "1", Filename: fmt.Sprintf("%s.%03d", file, number), MediaType: "application/octet-stream", Content: piece}}
	return anoncryptFor(m, header{Part: []byte("true")}, to.Agreement)
}

// rawType is the cty of a raw part, whose plaintext is the piece itself.
const rawType = "application/octet-stream"

// RawSealer seals the parts of one message for a recipient whose reader takes raw parts.
type RawSealer struct {
	To      did.Party
	buffers buffers
}

// Seal is like SealPart, with a cipher that is fast without instructions for AES. The next call overwrites the envelope.
func (s *RawSealer) Seal(piece []byte) ([]byte, error) {
	keys, err := usable(s.To.Agreement, nil)
	if err != nil {
		return nil, err
	}
	return s.buffers.encrypt(piece, header{Algorithm: anoncrypt, Cipher: xChaCha, Content: rawType, Part: []byte("true")}, nil, keys)
}

func (h header) isOfRawPart() bool {
	return h.Algorithm == anoncrypt && h.Content == rawType && string(h.Part) == "true"
}

// IsRawPart is like IsPart for a raw one.
func IsRawPart(envelope io.Reader) bool {
	h, err := decodeHeader[header](protectedOf(envelope))
	return err == nil && h.isOfRawPart()
}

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

// String returns the link as an attachment has it.
func (p PartLink) String() string { return fmt.Sprintf("part:%s:%d", toBase64(p.Digest[:]), p.Bytes) }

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
