package mailbox

import (
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/owners"
)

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
