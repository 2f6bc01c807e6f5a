package identity

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage/durable"
)

// The derivation of an address from its recovery phrase must never change: docs/dev/architecture.md describes it.
const (
	entropyBytes  = 16
	addressWords  = 12 // for these bytes
	signingInfo   = "holdmail address Ed25519"
	agreementInfo = "holdmail address X25519"
)

// ErrOtherRelay means that a valid recovery phrase was not made for an address at any of the given endpoints.
var ErrOtherRelay = errors.New("the recovery phrase does not belong to an address at this relay")

var errOtherDID = errors.New("the recovery phrase does not belong to the DID")

// NewAddress returns an identity with a new recovery phrase, and the Ed25519 and X25519 keys that follow from it. Its
// did:peer:2 contains both, and the endpoint of its relay, which is also its list of relays. It is not saved.
func NewAddress(endpoint string) (*Identity, error) { return NewAddressAt([]string{endpoint}) }

// NewAddressAt is like NewAddress for an address with several relays, which senders try in this order.
func NewAddressAt(endpoints []string) (*Identity, error) {
	if _, err := addressOf(nil, endpoints); err != nil { // before the search, which takes longer for longer endpoints
		return nil, err
	}
	entropy := make([]byte, entropyBytes)
	for {
		rand.Read(entropy)
		if isFor(entropy, endpoints) {
			return addressOf(phraseOf(entropy), endpoints)
		}
	}
}

// isFor reports whether the entropy of a phrase was chosen for the endpoints of an address. One in 65,536 fits by chance. A
// mistyped or forgotten URL would otherwise give another DID, without any error.
func isFor(entropy []byte, endpoints []string) bool {
	sum := sha256.Sum256(append(slices.Clip(entropy), strings.Join(endpoints, "\n")...))
	return sum[0] == 0 && sum[1] == 0
}

// Recover returns the identity that NewAddress has made with a recovery phrase, for one of the endpoints. The phrase
// may be written as for Import, with any text before and after it. The error is a TextError if it is not valid, and
// ErrOtherRelay if no endpoint fits. It never contains the phrase.
func Recover(phrase []byte, endpoints ...string) (*Identity, error) {
	return RecoverAt(phrase, slices.Collect(slices.Chunk(endpoints, 1))...)
}

// RecoverAt is like Recover for an identity from NewAddressAt. Each guess is a list of endpoints that it may have.
func RecoverAt(phrase []byte, guesses ...[]string) (*Identity, error) {
	text, err := durable.DecodeText(phrase)
	if err != nil {
		return nil, TextError{err}
	}
	if isFile(text) {
		return nil, TextError{errors.New("this is an identity file, which names its relay itself")}
	}
	phrases, err := phrasesIn(strings.ToLower(withoutComments(text)))
	if err != nil {
		return nil, TextError{err}
	}
	for _, words := range phrases {
		if i, err := recoverWords(words, guesses...); !errors.Is(err, ErrOtherRelay) {
			return i, err
		}
	}
	return nil, ErrOtherRelay
}

func recoverWords(words []string, guesses ...[]string) (*Identity, error) {
	entropy, err := entropyOf(words)
	if err != nil {
		return nil, TextError{err}
	}
	for _, endpoints := range guesses {
		if isFor(entropy, endpoints) {
			return addressOf(words, endpoints)
		}
	}
	return nil, ErrOtherRelay
}

// recoverDID returns the identity of an address, if the words are its recovery phrase.
func recoverDID(id did.ID, words []string) (*Identity, error) {
	i, err := recoverWords(words, endpointsOf(id))
	if err != nil || i.id != id {
		return nil, errOtherDID
	}
	return i, nil
}

func endpointsOf(id did.ID) (endpoints []string) {
	for _, service := range did.PeerServices(id) {
		endpoints = append(endpoints, service.Endpoints...)
	}
	return endpoints
}

// addressOf returns the identity with the keys of a phrase, at its endpoints.
func addressOf(words, endpoints []string) (*Identity, error) {
	if len(endpoints) == 0 {
		return nil, errors.New("an address needs an endpoint")
	}
	seed, err := seedOf(words)
	if err != nil {
		return nil, err
	}
	signing, errSigning := hkdf.Key(sha256.New, seed, nil, signingInfo, keyBytes)
	private, errAgreement := hkdf.Key(sha256.New, seed, nil, agreementInfo, keyBytes)
	if err := errors.Join(errSigning, errAgreement); err != nil {
		return nil, err
	}
	key, err := newPrivateKey(did.Ed25519, signing)
	if err != nil {
		return nil, err
	}
	agreement, err := ecdh.X25519().NewPrivateKey(private)
	if err != nil {
		return nil, err
	}
	id, err := did.Parse(string(did.PeerAddress(agreement.PublicKey(), ed25519.PublicKey(key.public.Point), endpoints...)))
	if err != nil {
		return nil, errors.New("the endpoint is too long for a DID")
	}
	return &Identity{
		id: id, keyID: string(id) + did.AddressKey, key: key, agreement: agreement, relays: slices.Clone(endpoints), phrase: strings.Join(words, " "),
	}, nil
}

// Phrase returns the recovery phrase of an address. It returns "" if the identity has none, or one that would not
// recover it. The phrase of a wallet is never kept.
func (i *Identity) Phrase() string {
	recovered, err := recoverDID(i.id, strings.Fields(i.phrase))
	if err != nil {
		return ""
	}
	return recovered.phrase
}
