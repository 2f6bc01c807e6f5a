package identity

import (
	"crypto/ecdh"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha512"
	"encoding/binary"
	"errors"
	"strings"

	"github.com/decred/dcrd/dcrec/secp256k1/v4"
)

// Position tells which key of a recovery phrase belongs to an identity. Archon's wallets
// call these numbers account and index, and show them with each identity.
type Position struct {
	Account uint32 // of the identity, below 1<<31
	Index   uint32 // of its key: how often the key was changed, below 1<<31
}

// hardened is added to the number of a child key that is derived from the private key (BIP
// 32).
const hardened = 1 << 31

// key returns the key that signs, at the path m/44'/0'/account'/0/index that Archon's wallets use.
func (p Position) key(words []string) ([]byte, error) { return p.derive(words, 0, p.Index) }

// agreementKeys returns the X25519 key that Archon's wallets derive, and the one that older wallets have published, at
// m/44'/0'/account'/1/0. Both stay when the key that signs is changed.
func (p Position) agreementKeys(words []string) (current, former *ecdh.PrivateKey, err error) {
	private, err := p.derive(words, 1, 0)
	if err != nil {
		return nil, nil, err
	}
	if former, err = ecdh.X25519().NewPrivateKey(private); err != nil {
		return nil, nil, err
	}
	seed, err := seedOf(words)
	if err != nil {
		return nil, nil, err
	}
	// This is the Ed25519 key at m/44'/0'/account'/1'/0' (SLIP-0010), and then its scalar (RFC 8032 §5.1.5).
	sum := hmacSHA512([]byte("ed25519 seed"), seed)
	for _, child := range []uint32{44, 0, p.Account, 1, 0} {
		sum = hmacSHA512(sum[32:], binary.BigEndian.AppendUint32(append([]byte{0}, sum[:32]...), hardened+child))
	}
	scalar := sha512.Sum512(sum[:32])
	current, err = ecdh.X25519().NewPrivateKey(scalar[:32])
	return current, former, err
}

func seedOf(words []string) ([]byte, error) {
	return pbkdf2.Key(sha512.New, strings.Join(words, " "), []byte("mnemonic"), 2048, 64)
}

func hmacSHA512(secret, data []byte) []byte {
	mac := hmac.New(sha512.New, secret)
	mac.Write(data)
	return mac.Sum(nil)
}

// derive returns the private key at m/44'/0'/account'/change/index (BIP 32, BIP 39).
func (p Position) derive(words []string, change, index uint32) ([]byte, error) {
	if max(p.Account, p.Index) >= hardened {
		return nil, errors.New("account and index are numbers below 2147483648")
	}
	if err := checkPhrase(words); err != nil {
		return nil, err
	}
	seed, err := seedOf(words)
	if err != nil {
		return nil, err
	}
	n, err := newNode([]byte("Bitcoin seed"), seed, new(secp256k1.ModNScalar))
	for _, child := range []uint32{hardened + 44, hardened, hardened + p.Account, change, index} {
		if err != nil {
			return nil, err
		}
		n, err = n.child(child)
	}
	return n.key.Serialize(), err
}

// node is a key from which others are derived (BIP 32).
type node struct {
	key   *secp256k1.PrivateKey
	chain []byte // the chain code
}

// newNode returns the node for an HMAC of data. Its key is the sum of parent and the first
// half of the HMAC.
func newNode(secret, data []byte, parent *secp256k1.ModNScalar) (node, error) {
	sum := hmacSHA512(secret, data)
	var number secp256k1.ModNScalar
	if overflow := number.SetByteSlice(sum[:32]); overflow || number.Add(parent).IsZero() {
		return node{}, errNumber // for one of 2^127 phrases
	}
	return node{secp256k1.NewPrivateKey(&number), sum[32:]}, nil
}

func (n node) child(number uint32) (node, error) {
	data := n.key.PubKey().SerializeCompressed()
	if number >= hardened {
		data = append([]byte{0}, n.key.Serialize()...)
	}
	return newNode(n.chain, binary.BigEndian.AppendUint32(data, number), &n.key.Key)
}
