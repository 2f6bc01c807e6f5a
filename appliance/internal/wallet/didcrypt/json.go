package didcrypt

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"strings"

	"github.com/segmentio/asm/base64"

	"github.com/holdmail/holdmail/appliance/internal/base/jsonstring"
)

// Anyone can write an envelope.
const (
	maxEnvelope = 256 << 20 // bytes
	maxHeader   = 64 << 10  // bytes of an encoded protected header, which has a DID twice
	maxItems    = 1000      // of any list: recipients, attachments, links
)

var errTooMany = errors.New("a list has more than 1000 items")

// decode reads a JSON object. It refuses a name that occurs twice, since two programs could then read two
// messages. It replaces invalid Unicode, which JavaScript writes for a text that was cut within an emoji.
func decode[T any](text []byte, what string) (value T, err error) {
	if jsontext.Value(text).Kind() != jsontext.KindBeginObject {
		return value, because(ErrMalformed, what+" is not a JSON object")
	}
	err = json.Unmarshal(text, &value, jsontext.AllowInvalidUTF8(true))
	switch {
	case err == nil:
		return value, nil
	case errors.Is(err, errTooMany):
		return value, because(ErrMalformed, "in "+what+", "+errTooMany.Error())
	case errors.Is(err, jsontext.ErrDuplicateName):
		return value, because(ErrMalformed, what+" has a member twice")
	}
	if _, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return value, because(ErrMalformed, what+" is not valid JSON")
	}
	return value, because(ErrMalformed, what+" has a member of the wrong form")
}

// decodeEnvelope is decode for an envelope. It is quicker if the ciphertext is long.
func decodeEnvelope(envelope []byte) (jwe, error) {
	if short, text, start := jsonstring.Shorten(envelope, "ciphertext"); text != nil {
		e, err := decode[struct {
			jwe
			End endOffset `json:"ciphertext"`
		}](short, "the envelope")
		isCiphertext := int(e.End) == start+len(`A"`) // and no other member of a like name
		if err == nil && isCiphertext && e.Ciphertext.UnmarshalText(text) == nil {
			return e.jwe, nil
		}
	}
	return decode[jwe](envelope, "the envelope")
}

// endOffset is where a value ends in its JSON.
type endOffset int64

func (o *endOffset) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	err := in.SkipValue()
	*o = endOffset(in.InputOffset())
	return err
}

// encode writes JSON, in which it replaces invalid Unicode.
func encode[T any](value T) ([]byte, error) {
	return json.Marshal(value, jsontext.AllowInvalidUTF8(true))
}

// list is a JSON array of at most maxItems. A single value counts as a list of one.
type list[T any] []T

func (l *list[T]) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	if in.PeekKind() == jsontext.KindNull {
		return in.SkipValue()
	}
	if in.PeekKind() != jsontext.KindBeginArray {
		return l.readItem(in)
	}
	_, err := in.ReadToken()
	for err == nil && in.PeekKind() != jsontext.KindEndArray {
		err = l.readItem(in)
	}
	if err == nil {
		_, err = in.ReadToken()
	}
	return err
}

func (l *list[T]) readItem(in *jsontext.Decoder) error {
	if len(*l) == maxItems {
		return errTooMany
	}
	*l = append(*l, *new(T))
	return json.UnmarshalDecode(in, &(*l)[len(*l)-1])
}

// octets are bytes that JSON has in base64url.
type octets []byte

func (o octets) MarshalText() ([]byte, error) { return []byte(toBase64(o)), nil }

func (o *octets) UnmarshalText(text []byte) error {
	room := make([]byte, strictBase64.DecodedLen(len(text))+maxTagBytes) // so that a ciphertext opens in place
	n, err := strictBase64.Decode(room, bytes.TrimRight(text, "="))
	*o = room[:n]
	return err
}

var strictBase64 = base64.RawURLEncoding.Strict()

// fromBase64 decodes base64url, with or without padding.
func fromBase64(text string) ([]byte, error) {
	return strictBase64.DecodeString(strings.TrimRight(text, "="))
}

func toBase64(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

// decodeHeader reads a protected header.
func decodeHeader[T any](protected string) (header T, err error) {
	if len(protected) > maxHeader {
		return header, because(ErrMalformed, "the protected header is too long")
	}
	text, err := fromBase64(protected)
	if err != nil {
		return header, because(ErrMalformed, "the protected header is not base64url")
	}
	return decode[T](text, "the protected header")
}
