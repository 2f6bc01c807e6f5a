package e2e

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/decred/dcrd/dcrec/secp256k1/v4"
	"github.com/decred/dcrd/dcrec/secp256k1/v4/ecdsa"
	"github.com/mr-tron/base58"
)

// wallet is a secp256k1 key with its did:key. The code follows the specification
// and shares nothing with the relay, so that a mistake in one of them shows.
type wallet struct {
	DID string
	key *secp256k1.PrivateKey
}

func newWallet(t testing.TB) wallet {
	t.Helper()
	key, err := secp256k1.GeneratePrivateKey()
	if err != nil {
		t.Fatal(err)
	}
	multikey := append([]byte{0xe7, 0x01}, key.PubKey().SerializeCompressed()...)
	return wallet{DID: "did:key:z" + base58.Encode(multikey), key: key}
}

// KeyID returns the kid that names this wallet in an envelope.
func (w wallet) KeyID() string { return w.DID + "#" + strings.TrimPrefix(w.DID, "did:key:") }

// sign returns r||s in hex over the SHA-256 of the challenge's text (seed §3).
func (w wallet) sign(challenge string) string {
	digest := sha256.Sum256([]byte(challenge))
	signature := ecdsa.Sign(w.key, digest[:])
	r, s := signature.R(), signature.S()
	rb, sb := r.Bytes(), s.Bytes()
	return hex.EncodeToString(append(rb[:], sb[:]...))
}

// proof returns the JSON body of a fetch, or of a remove with ids.
func (w wallet) proof(challenge string, ids ...string) []byte {
	body, err := json.Marshal(struct {
		DID       string   `json:"did"`
		Challenge string   `json:"challenge"`
		Signature string   `json:"signature"`
		IDs       []string `json:"ids,omitempty"`
	}{w.DID, challenge, w.sign(challenge), ids})
	if err != nil {
		panic(err) // strings always marshal
	}
	return body
}

// envelope returns an encrypted envelope of exactly size bytes for the wallets. It
// cannot be decrypted. Different texts make different envelopes.
func envelope(size int, text string, to ...wallet) []byte {
	recipients := make([]string, len(to))
	for i, w := range to {
		recipients[i] = fmt.Sprintf(`{"header":{"kid":%q},"encrypted_key":"AAAA"}`, w.KeyID())
	}
	protected := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"ECDH-ES+A256KW","enc":"A256CBC-HS512"}`))
	head := fmt.Sprintf(`{"protected":"%s","recipients":[%s],"iv":"AAAA","tag":"AAAA","ciphertext":"%s_`,
		protected, strings.Join(recipients, ","), base64.RawURLEncoding.EncodeToString([]byte(text)))
	const tail = `"}`
	padding := size - len(head) - len(tail)
	if padding < 0 {
		panic(fmt.Sprintf("an envelope for %d wallets needs %d bytes, not %d", len(to), size-padding, size))
	}
	return []byte(head + strings.Repeat("A", padding) + tail)
}

// extra are members of the body of a fetch or remove, in addition to the proof.
type extra map[string]any

// proofWith returns a proof with more members. A member of the same name replaces the
// proof's own.
func (w wallet) proofWith(challenge string, members extra) []byte {
	all := extra{"did": w.DID, "challenge": challenge, "signature": w.sign(challenge)}
	maps.Copy(all, members)
	body, err := json.Marshal(all)
	if err != nil {
		panic(err) // tests use only types that can be encoded
	}
	return body
}
