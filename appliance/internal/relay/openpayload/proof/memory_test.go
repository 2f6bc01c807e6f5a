package proof

import (
	"fmt"
	"testing"
)

func TestAFloodNeitherAllowsAReplayNorShutsOutAClient(t *testing.T) {
	const now = 1000
	var m memory
	by := func(owner string, nonce any, made int64) use {
		return use{digestOf(fmt.Sprint(owner, nonce)), digestOf(owner), made}
	}
	m.add(by("ann", 1, now), now-300)
	for i := range 2 * maxUses {
		m.add(by(fmt.Sprint("flood ", i/100, " "), i, now+300), now-300)
	}
	if len(m.nonces) > maxUses {
		t.Errorf("%d nonces are remembered, want at most %d", len(m.nonces), maxUses)
	}
	if m.add(by("ann", 1, now), now-300) {
		t.Error("a forgotten proof is accepted again")
	}
	if !m.add(by("ann", 2, now+1), now-300) || !m.add(by("bob", 1, now-200), now-300) {
		t.Error("a new proof is refused")
	}
	if m.add(by("ann", 3, now+601), now+301); len(m.nonces) != 1 || len(m.floors) != 0 {
		t.Errorf("after their time there are %d nonces and %d floors, want 1 and 0", len(m.nonces), len(m.floors))
	}
}
