package mailbox

import (
	"crypto/ed25519"
	"testing"

	"github.com/mr-tron/base58"

	"github.com/holdmail/holdmail/appliance/did"
)

// The sign of an Ed25519 key is not in the name of its mailbox.
func TestARecipientMayBeNamedByAnyFormOfItsDID(t *testing.T) {
	var ids, owners []did.ID
	for i := range byte(16) {
		key := ed25519.NewKeyFromSeed(append(make([]byte, 31), i)).Public().(ed25519.PublicKey)
		ids = append(ids, did.ID("did:key:z"+base58.Encode(append([]byte{0xed, 1}, key...))))
		owners = append(owners, ids[i].Canonical())
	}
	for i, id := range ids {
		if got, err := addressed(owners, string(id)); err != nil || len(got) != 1 || got[0] != owners[i] {
			t.Errorf("%s names %v, %v; want %s", id, got, err, owners[i])
		}
	}
	if _, err := addressed(owners[1:], string(ids[0])); err == nil {
		t.Error("a DID that the envelope does not name is accepted")
	}
}
