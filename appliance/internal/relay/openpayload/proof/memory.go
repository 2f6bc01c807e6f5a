package proof

import (
	"crypto/sha256"
	"maps"
	"sync"
)

// maxUses is how many proofs are remembered, in about 3 MB.
const maxUses = 1 << 15

type digest [16]byte

func digestOf(text string) digest {
	sum := sha256.Sum256([]byte(text))
	return digest(sum[:])
}

// use is a proof that was accepted.
type use struct {
	nonce, owner digest
	made         int64 // Unix seconds
}

// memory remembers proofs while their time is valid. If there are too many, it forgets the oldest, and from then on
// accepts only newer ones of that DID. A flood can therefore neither allow a replay nor shut out a client.
type memory struct {
	mu     sync.Mutex // guards the rest
	uses   []use      // in the order of arrival
	nonces map[digest]bool
	floors map[digest]int64 // by owner: the time of the newest proof that was forgotten early
	pruned int64            // oldest, when floors were pruned last
}

// add reports whether u is new, and remembers it. Proofs from before oldest are refused anyway.
func (m *memory) add(u use, oldest int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.nonces == nil {
		m.nonces, m.floors = map[digest]bool{}, map[digest]int64{}
	}
	if m.nonces[u.nonce] || u.made <= m.floors[u.owner] {
		return false
	}
	m.nonces[u.nonce], m.uses = true, append(m.uses, u)
	m.forget(oldest)
	return true
}

func (m *memory) forget(oldest int64) {
	for len(m.uses) > maxUses || len(m.uses) > 0 && m.uses[0].made < oldest {
		first := m.uses[0]
		m.uses = m.uses[1:]
		delete(m.nonces, first.nonce)
		m.floors[first.owner] = max(m.floors[first.owner], first.made)
	}
	if m.pruned != oldest {
		m.pruned = oldest
		maps.DeleteFunc(m.floors, func(_ digest, floor int64) bool { return floor < oldest })
	}
}
