package did

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"encoding/base64"
	"strings"

	"github.com/mr-tron/base58"
)

// AddressKey is the id of the X25519 key of a DID from PeerAddress, without the DID.
const AddressKey = "#key-1"

// PeerAddress returns the did:peer:2 with an X25519 key, an Ed25519 key, and a DIDComm service for each
// endpoint. It contains all that a sender needs.
func PeerAddress(agreement *ecdh.PublicKey, signing ed25519.PublicKey, endpoints ...string) ID {
	id := peerPrefix + "2.Ez" + base58.Encode(append([]byte(codecX25519), agreement.Bytes()...)) +
		".Vz" + base58.Encode(append([]byte(codecEd25519), signing...))
	// Veramo refuses a service with "-" or "_" in its base64url. In ASCII only these characters lead to
	// them, and ">", which encode escapes.
	escapes := strings.NewReplacer("~", `\u007e`, "?", `\u003f`)
	for _, endpoint := range endpoints {
		service := `{"t":"dm","s":{"uri":` + escapes.Replace(string(encode(endpoint))) + `,"a":["` + didCommProfile + `"]}}`
		id += ".S" + base64.RawURLEncoding.EncodeToString([]byte(service))
	}
	return ID(id)
}
