package mailbox

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/ratelimit/membudget"
)

// ErrNotEnvelope means that a body is not an encrypted envelope. It is wrapped with a
// sentence that gives the reason without quoting the body.
var ErrNotEnvelope = errors.New("not a DIDComm encrypted envelope")

func notEnvelope(reason string) error { return fmt.Errorf("%w: %s", ErrNotEnvelope, reason) }

// Recipients returns the DIDs to which a packed envelope is addressed, each once, in the
// order in which they are first named. The envelope must be valid UTF-8. The result does
// not refer to its memory.
//
// An envelope is a JSON object with a ciphertext, a protected header and either a list of
// up to max recipients or the header of a single one. Recipients returns ErrNotEnvelope
// for any other body, for an envelope that has one of these members twice, and for a key
// id that does not belong to a bare DID, since the mailbox of such an id could never be
// opened.
func Recipients(packed []byte, max int) ([]did.ID, error) {
	return recipientsOf(packed, max, nil)
}

// recipientsOf is like Recipients, and reserves the memory that it needs. It also returns
// the errors of the reservation.
func recipientsOf(packed []byte, max int, memory *membudget.Reservation) ([]did.ID, error) {
	owners, err := parseRecipients(shortened(packed), max, memory)
	if errors.Is(err, ErrNotEnvelope) && isVersion1(packed) {
		return nil, errVersion1
	}
	return owners, err
}

func parseRecipients(packed []byte, max int, memory *membudget.Reservation) ([]did.ID, error) {
	p := parser{in: newDecoder(packed), memory: memory, max: max, known: map[did.ID]bool{}}
	if p.in.PeekKind() != jsontext.KindBeginObject {
		if isCompact(packed) {
			return nil, notEnvelope("a compact JWE names no recipient, send its JSON form")
		}
		return nil, notEnvelope("expected a JSON object")
	}
	if err := eachMember(p.in, p.member); err != nil {
		return nil, err
	}
	if _, err := p.in.ReadToken(); err != io.EOF {
		return nil, errSyntax
	}
	if err := p.complete(); err != nil {
		return nil, err
	}
	return p.owners, nil
}

// isCompact reports whether text is a JWE in compact form: five base64url parts,
// separated by dots.
func isCompact(text []byte) bool {
	text = bytes.TrimSpace(text)
	invalid := func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' || r == '_' || r == '.')
	}
	return bytes.Count(text, []byte(".")) == 4 && !bytes.ContainsFunc(text, invalid)
}
