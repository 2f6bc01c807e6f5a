package mailbox

import (
	"crypto/ed25519"
	"fmt"
	"testing"
	"time"

	"github.com/mr-tron/base58"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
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
		if got, err := filterByName(owners, string(id)); err != nil || len(got) != 1 || got[0] != owners[i] {
			t.Errorf("%s names %v, %v; want %s", id, got, err, owners[i])
		}
	}
	if _, err := filterByName(owners[1:], string(ids[0])); err == nil {
		t.Error("a DID that the envelope does not name is accepted")
	}
}

func TestOnlyControllableDIDsAreRememberedAndNotTooMany(t *testing.T) {
	var c controllableCache
	for i := range 2*maxControllable + 1 {
		for range 2 {
			if good, bad := c.isControllable(did.ID(fmt.Sprint("did:cid:", i))), c.isControllable("did:key:zabc"); !good || bad {
				t.Fatalf("a DID with a document elsewhere: %v; one without a key: %v", good, bad)
			}
		}
		if got, want := len(c.known), i%maxControllable+1; got != want {
			t.Fatalf("%d of %d DIDs are remembered, want %d", got, i+1, want)
		}
	}
}

func TestWhoHasShortenedTheLifeOfAnEnvelope(t *testing.T) {
	const day, listed, other = 24 * time.Hour, "did:cid:ann", "did:cid:bob"
	s := &Service{Owners: owners.New([]did.ID{listed}), StoreTTL: 7 * day, OwnerTTL: 30 * day}
	for name, c := range map[string]struct {
		to      string
		labels  Labels
		decided time.Duration
		want    bool
	}{
		"no wish":                           {listed, Labels{}, 0, false},
		"the owner's policy":                {listed, Labels{}, day, false},
		"the policy, below the wish":        {listed, Labels{TTL: 2 * day}, day, false},
		"the sender":                        {other, Labels{TTL: 6 * day}, 6 * day, true},
		"a wish above the relay's time":     {other, Labels{TTL: 8 * day}, 8 * day, false},
		"the same, for a listed owner":      {listed, Labels{TTL: 8 * day}, 8 * day, true},
		"forwarded soon after its arrival":  {listed, Labels{TTL: 6 * day, Forwarded: true}, 6 * day, false},
		"forwarded with little of its life": {listed, Labels{TTL: day, Forwarded: true}, day, true},
		"a copy from the owner's own relay": {listed, Labels{Copy: true}, 0, true},
	} {
		if got := s.isShortened(c.to, c.labels, Decision{TTL: c.decided}); got != c.want {
			t.Errorf("%s: shortened = %t", name, got)
		}
	}
}
