package mailbox

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/jsonstring"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/ratelimit/membudget"
)

// ErrNotEnvelope means that a body is not an encrypted envelope. It is wrapped with a
// sentence that gives the reason without quoting the body.
var ErrNotEnvelope = errors.New(verdict.NotEnvelope)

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
	owners, err := parseRecipients(withShortCiphertext(packed), max, memory)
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
	if err := p.checkComplete(); err != nil {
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

// recipientOverhead is the memory that a recipient needs besides its DID, in bytes.
const recipientOverhead = 128

// parser reads an envelope and collects the DIDs that it is addressed to.
type parser struct {
	in     *jsontext.Decoder
	memory *membudget.Reservation // it pays for what is copied out of the envelope
	max    int                    // an envelope may have this many recipients

	hasCiphertext bool
	hasProtected  bool
	hasRecipients bool // the general form
	hasHeader     bool // the flattened form, for a single recipient

	owners []did.ID
	known  map[did.ID]bool // the set of owners
}

// checkComplete returns an error if the envelope, which was read to its end, lacks a member or
// has both forms.
func (p *parser) checkComplete() error {
	switch {
	case !p.hasCiphertext:
		return notEnvelope("there is no ciphertext")
	case !p.hasProtected:
		return notEnvelope("there is no protected header")
	case p.hasRecipients && p.hasHeader:
		return notEnvelope("there are both recipients and a header")
	case len(p.owners) == 0:
		return notEnvelope("there are no recipients")
	}
	return nil
}

// member reads the value of a member of the envelope.
func (p *parser) member(m member) error {
	switch m {
	case ciphertext:
		p.hasCiphertext = true
		return p.ciphertext()
	case protected:
		p.hasProtected = true
		return p.protected()
	case recipients:
		p.hasRecipients = true
		return p.recipients()
	case header:
		p.hasHeader = true
		return p.header()
	}
	return skip(p.in)
}

func (p *parser) ciphertext() error {
	raw, err := stringValue(p.in, "ciphertext is not a string")
	if err == nil && len(raw) == len(`""`) {
		err = notEnvelope("ciphertext is empty")
	}
	return err
}

func (p *parser) protected() error {
	raw, err := stringValue(p.in, "protected is not a string")
	if err != nil {
		return err
	}
	if err := p.memory.Reserve(int64(len(raw))); err != nil {
		return err
	}
	defer p.memory.Free(int64(len(raw)))
	if !isBase64Object(unquote(raw)) {
		return notEnvelope("protected is not base64url of a JSON object")
	}
	return nil
}

// recipients reads the list of recipients. It stops at the first one above the maximum.
func (p *parser) recipients() error {
	if p.in.PeekKind() != jsontext.KindBeginArray {
		return notEnvelope("recipients is not an array")
	}
	if _, err := p.in.ReadToken(); err != nil {
		return errSyntax
	}
	for n := 0; p.in.PeekKind() != jsontext.KindEndArray; n++ {
		if n == p.max {
			return notEnvelope(fmt.Sprintf("there are more than %d recipients", p.max))
		}
		if err := p.recipient(); err != nil {
			return err
		}
	}
	if _, err := p.in.ReadToken(); err != nil {
		return errSyntax
	}
	return nil
}

// recipient reads one entry of the list.
func (p *parser) recipient() error {
	if p.in.PeekKind() != jsontext.KindBeginObject {
		return notEnvelope("a recipient is not an object")
	}
	return p.oneMember(header, p.header, "a recipient has no header")
}

// header reads the header of a recipient.
func (p *parser) header() error {
	if p.in.PeekKind() != jsontext.KindBeginObject {
		return notEnvelope("a recipient's header is not an object")
	}
	return p.oneMember(kid, p.kid, "a recipient's header has no kid")
}

// oneMember reads an object of which one member matters: read reads its value, and the others
// are skipped. If the object lacks the member, the error says missing.
func (p *parser) oneMember(wanted member, read func() error, missing string) error {
	found := false
	err := eachMember(p.in, func(m member) error {
		if m != wanted {
			return skip(p.in)
		}
		found = true
		return read()
	})
	if err == nil && !found {
		err = notEnvelope(missing)
	}
	return err
}

// kid reads a key id and adds its DID to the owners.
func (p *parser) kid() error {
	raw, err := stringValue(p.in, "a recipient's kid is not a string")
	if err != nil {
		return err
	}
	id, err := did.OfKeyID(string(unquote(raw)))
	if err != nil {
		return notEnvelope("a recipient's kid is not the key id of a bare DID")
	}
	id = id.Canonical() // both forms of a did:peer:4 share one mailbox
	if p.known[id] {
		return nil
	}
	if err := p.memory.Reserve(int64(len(id)) + recipientOverhead); err != nil {
		return err
	}
	p.known[id] = true
	p.owners = append(p.owners, id)
	return nil
}

// member is the name of a JSON member that determines where an envelope goes, or other.
type member uint8

const (
	other member = iota
	recipients
	header
	kid
	protected
	ciphertext
)

// memberOf returns the member with this name. Escapes are decoded first, and letter case
// counts.
func memberOf(name jsontext.Value) member {
	switch string(unquote(name)) {
	case "recipients":
		return recipients
	case "header":
		return header
	case "kid":
		return kid
	case "protected":
		return protected
	case "ciphertext":
		return ciphertext
	}
	return other
}

// eachMember reads the next value, an object, and calls read to read the value of each
// member. It rejects an object that has one of the known members twice, because this
// relay and the recipient's library could each use a different one.
func eachMember(in *jsontext.Decoder, read func(member) error) error {
	if _, err := in.ReadToken(); err != nil {
		return errSyntax
	}
	var seen [ciphertext + 1]bool
	for in.PeekKind() != jsontext.KindEndObject {
		name, err := in.ReadValue()
		if err != nil {
			return errSyntax
		}
		m := memberOf(name)
		if m != other && seen[m] {
			return notEnvelope(string(unquote(name)) + " appears twice")
		}
		seen[m] = true
		if err := read(m); err != nil {
			return err
		}
	}
	if _, err := in.ReadToken(); err != nil {
		return errSyntax
	}
	return nil
}

var errSyntax = notEnvelope("it is not valid JSON")

// newDecoder returns a decoder that reads text in place, without a copy. It accepts
// duplicate names and lone surrogates: eachMember rejects the duplicates that matter, and
// the decoder's own check would need many times the input's size in memory.
func newDecoder(text []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewBuffer(text),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// skip reads past the next value.
func skip(in *jsontext.Decoder) error {
	if in.SkipValue() != nil {
		return errSyntax
	}
	return nil
}

// stringValue reads a JSON string and returns it with its quotes. The result is valid
// until the next read. If the next value is not a string, the error says mismatch.
func stringValue(in *jsontext.Decoder, mismatch string) (jsontext.Value, error) {
	switch in.PeekKind() {
	case jsontext.KindString:
	case jsontext.KindInvalid:
		return nil, errSyntax
	default:
		return nil, notEnvelope(mismatch)
	}
	raw, err := in.ReadValue()
	if err != nil {
		return nil, errSyntax
	}
	return raw, nil
}

// unquote returns the text of a JSON string. It copies only a string that has escapes.
func unquote(raw jsontext.Value) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, raw) // the only error is a lone surrogate, which becomes U+FFFD
	return text
}

// isBase64Object reports whether text is the base64url encoding, without padding, of a
// JSON object.
func isBase64Object(text []byte) bool {
	if bytes.ContainsAny(text, "\r\n") {
		return false // package base64 would ignore them
	}
	object := make([]byte, base64.RawURLEncoding.DecodedLen(len(text)))
	if _, err := base64.RawURLEncoding.Strict().Decode(object, text); err != nil || !utf8.Valid(object) {
		return false
	}
	in := newDecoder(object)
	if in.PeekKind() != jsontext.KindBeginObject || in.SkipValue() != nil {
		return false
	}
	_, err := in.ReadToken()
	return err == io.EOF
}

// withShortCiphertext returns an envelope that the parser judges as it does packed. Whichever member Shorten finds, the parser only
// asks if its value is empty.
func withShortCiphertext(packed []byte) []byte {
	short, _, _ := jsonstring.Shorten(packed, "ciphertext")
	return short
}

// maxVersion1HeaderBytes is the length of the longest protected header that isVersion1 decodes, in bytes.
const maxVersion1HeaderBytes = 64 << 10

var errVersion1 = notEnvelope("this is DIDComm v1, and the relay takes only DIDComm v2")

// isVersion1 reports whether packed is an envelope of DIDComm v1 (Aries RFC 0019). That has its recipients
// in the protected header, and names them by their keys instead of DIDs.
func isVersion1(packed []byte) (found bool) {
	in := newDecoder(packed)
	if in.PeekKind() != jsontext.KindBeginObject {
		return false
	}
	_ = eachMember(in, func(m member) error { // a fault after the header changes nothing
		if m != protected {
			return skip(in)
		}
		raw, err := stringValue(in, "")
		found = err == nil && len(raw) <= maxVersion1HeaderBytes && isVersion1Header(unquote(raw))
		return err
	})
	return found
}

func isVersion1Header(encoded []byte) bool {
	var h struct {
		Type      string `json:"typ"`
		Algorithm string `json:"alg"`
	}
	text, err := base64.RawURLEncoding.AppendDecode(nil, bytes.TrimRight(encoded, "="))
	return err == nil && json.Unmarshal(text, &h) == nil && (h.Type == "JWM/1.0" || h.Algorithm == "Authcrypt" || h.Algorithm == "Anoncrypt")
}
