package directory

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
)

const (
	usualValidity = 5 * time.Minute // a prepared request is valid this long
	maxValidity   = time.Hour
)

// Signed are the bytes that a client signs for a request. In JSON they are "0x" and hex digits.
type Signed []byte

// MarshalText implements encoding.TextMarshaler.
func (s Signed) MarshalText() ([]byte, error) { return hex.AppendEncode([]byte("0x"), s), nil }

// ID returns a name for the request. It takes the place of the hash of a transaction on a chain.
func (s Signed) ID() string { return fmt.Sprintf("%#x", sha256.Sum256(s)) }

// canonical returns prefix and the JSON of a request, with sorted members and without spaces (RFC 8785). Numbers keep
// their spelling: as floating-point numbers, two of them could have the same signature.
func canonical(prefix string, request any) (Signed, error) {
	text, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	value := jsontext.Value(text)
	err = value.Canonicalize(jsontext.CanonicalizeRawInts(false), jsontext.CanonicalizeRawFloats(false))
	return append(Signed(prefix), value...), err
}

// By reports whether a signature in base64 was made over s with an Ed25519 key, as documents have it.
func (s Signed) By(key, signature string) bool {
	public, errKey := did.Ed25519Key(key)
	raw, errSignature := base64.StdEncoding.DecodeString(signature)
	return errKey == nil && errSignature == nil && ed25519.Verify([]byte(public.Point), s, raw)
}

var errSignature = openpayload.InvalidSignature.Errorf("the signature is not valid for this request and this key")

// authorize checks the signature and the nonce of a request, and spends the nonce.
func (r *Record) authorize(s Signed, signer, signature, domain, nonce string) error {
	if !s.By(r.keyOf(signer), signature) {
		return errSignature
	}
	if err := r.checkNonce(domain, nonce); err != nil {
		return err
	}
	r.Nonces[domain]++
	return nil
}

// keyOf returns the key of a signer, which is "root" or a verification method. It returns "" for an unknown signer.
func (r *Record) keyOf(signer string) string {
	if signer == "root" {
		return r.RootKey
	}
	return r.Document.SigningKey(signer)
}

func (r *Record) checkNonce(domain, nonce string) error {
	if nonce != r.Nonce(domain) {
		return openpayload.NonceMismatch.Errorf("the nonce is not the current %s: prepare the request again", domain)
	}
	return nil
}

// The domains of nonces. Each counts one kind of request.
const (
	AliasNonce    = "alias_nonce"
	DocumentNonce = "document_nonce"
	ControlNonce  = "control_nonce"
	RootKeyNonce  = "root_pubkey_nonce"
	OperatorNonce = "operator_nonce" // requests about personas use it
)

// Nonce returns the nonce that the next request of a domain must have.
func (r *Record) Nonce(domain string) string { return strconv.FormatUint(r.Nonces[domain], 10) }

// newExpiry returns the expiry of a request that is prepared now, in Unix milliseconds.
func (d *Directory) newExpiry() string {
	return strconv.FormatInt(d.Now().Add(usualValidity).UnixMilli(), 10)
}

// parseExpiry parses the result of newExpiry. Any other text gives a time that checkExpiry refuses.
func parseExpiry(text string) time.Time {
	ms, _ := strconv.ParseInt(text, 10, 64)
	return time.UnixMilli(ms)
}

func (d *Directory) checkExpiry(expiry time.Time) error {
	if left := expiry.Sub(d.Now()); left <= 0 || left > maxValidity {
		return openpayload.RequestExpired.Errorf("the request must expire within the next hour, by the clock of the relay")
	}
	return nil
}
