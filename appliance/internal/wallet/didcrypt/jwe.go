package didcrypt

import (
	"bytes"
	"cmp"
	"crypto/ecdh"
	"crypto/sha256"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"

	"github.com/segmentio/asm/base64"

	"github.com/holdmail/holdmail/appliance/did"
)

// The algorithms that agree on a key and wrap the key of the content with it.
const (
	anoncrypt = "ECDH-ES+A256KW"
	authcrypt = "ECDH-1PU+A256KW"
)

// jwe is an envelope in the general or the flattened JSON form (RFC 7516 §7.2).
type jwe struct {
	Protected  string          `json:"protected"`
	Recipients list[recipient] `json:"recipients"`
	recipient                  // of the flattened form
	AAD        string          `json:"aad,omitzero"`
	IV         octets          `json:"iv"`
	Ciphertext octets          `json:"ciphertext"`
	Tag        octets          `json:"tag"`
}

type recipient struct {
	Header     recipientHeader `json:"header,omitzero"`
	WrappedKey octets          `json:"encrypted_key,omitzero"`
}

// recipientHeader is not authenticated. Besides kid, its members count only for anoncrypt, for which JOSE
// libraries give each of several recipients an ephemeral key of its own.
type recipientHeader struct {
	KeyID     string `json:"kid"`
	Algorithm string `json:"alg,omitzero"`
	PartyU    octets `json:"apu,omitzero"`
	PartyV    octets `json:"apv,omitzero"`
	Ephemeral jwk    `json:"epk,omitzero"`
}

// header is the protected header of an envelope.
type header struct {
	Type        string         `json:"typ"`
	Algorithm   string         `json:"alg"`
	Cipher      string         `json:"enc"`
	SenderKeyID string         `json:"skid,omitzero"`
	PartyU      octets         `json:"apu,omitzero"`
	PartyV      octets         `json:"apv,omitzero"`
	Ephemeral   jwk            `json:"epk"`
	Content     loose          `json:"cty,omitzero"`
	Compression string         `json:"zip,omitzero"`
	Critical    list[string]   `json:"crit,omitzero"`
	Part        jsontext.Value `json:"holdmail_part,omitzero"`
}

// forRecipient returns h, completed with the header of one recipient.
func (h header) forRecipient(r recipientHeader) header {
	if h.Algorithm != anoncrypt {
		return h
	}
	h.Ephemeral = cmp.Or(h.Ephemeral, r.Ephemeral)
	if len(h.PartyU) == 0 {
		h.PartyU = r.PartyU
	}
	if len(h.PartyV) == 0 {
		h.PartyV = r.PartyV
	}
	return h
}

// jwk is a did.JWK that is written without an empty y.
type jwk struct {
	Type  string `json:"kty"`
	Curve string `json:"crv"`
	X     string `json:"x"`
	Y     string `json:"y,omitzero"`
}

func jwkOf(key *ecdh.PublicKey) jwk {
	point := key.Bytes()
	if key.Curve() == ecdh.X25519() {
		return jwk{Type: "OKP", Curve: string(did.X25519), X: toBase64(point)}
	}
	x, y := point[1:1+len(point)/2], point[1+len(point)/2:]
	return jwk{Type: "EC", Curve: fmt.Sprint(key.Curve()), X: toBase64(x), Y: toBase64(y)}
}

// parseHeader returns the header of e, once it has checked all that needs no key. It turns the flattened
// form into the general one.
func (e *jwe) parseHeader() (header, error) {
	h, err := decodeHeader[header](e.Protected)
	if err != nil {
		return h, err
	}
	if h.Type == "JWM/1.0" || h.Algorithm == "Authcrypt" || h.Algorithm == "Anoncrypt" {
		return h, ErrVersion1
	}
	flattened := e.Header.KeyID != ""
	if flattened == (len(e.Recipients) > 0) {
		return h, because(ErrMalformed, "the envelope needs either recipients or a header")
	}
	if flattened {
		e.Recipients = list[recipient]{e.recipient}
	}
	if h.Algorithm == "" && e.Recipients[0].Header.Algorithm == anoncrypt {
		h.Algorithm = anoncrypt
	}
	switch {
	case h.Algorithm == "":
		return h, because(ErrUnsupported, "its protected header has no alg, as with XC20PKW")
	case h.Algorithm != anoncrypt && h.Algorithm != authcrypt:
		return h, unsupported("alg", h.Algorithm)
	case h.Compression != "":
		return h, unsupported("zip", h.Compression)
	case len(h.Critical) > 0:
		return h, unsupported("crit", h.Critical[0])
	case len(h.PartyV) > 0 && !slices.Equal(h.PartyV, e.recipientsHash()):
		return h, because(ErrMalformed, "apv does not match the recipients")
	}
	return h, nil
}

// encodeInto returns e as JSON, in buffer if it fits. It writes the ciphertext itself, which the encoder would copy twice and search for escapes.
func (e jwe) encodeInto(buffer []byte) ([]byte, error) {
	const name = `"ciphertext":"` // in a string, the quotes would be escaped
	ciphertext := e.Ciphertext
	e.Ciphertext = nil
	frame, err := encode(e)
	if err != nil {
		return nil, err
	}
	at := bytes.LastIndex(frame, []byte(name)) + len(name)
	end := at + base64.RawURLEncoding.EncodedLen(len(ciphertext))
	text := slices.Grow(buffer[:0], end+len(frame)-at)[:end]
	copy(text, frame[:at])
	base64.RawURLEncoding.Encode(text[at:], ciphertext)
	return append(text, frame[at:]...), nil
}

// recipientsHash returns the value of apv, which binds the list of recipients to the envelope.
func (e *jwe) recipientsHash() []byte {
	var ids []string
	for _, r := range e.Recipients {
		ids = append(ids, r.Header.KeyID)
	}
	slices.Sort(ids)
	hash := sha256.Sum256([]byte(strings.Join(ids, ".")))
	return hash[:]
}

// additionalData returns what the cipher authenticates besides the content (RFC 7516 §5.1).
func (e *jwe) additionalData() []byte {
	if e.AAD == "" {
		return []byte(e.Protected)
	}
	return []byte(e.Protected + "." + e.AAD)
}
