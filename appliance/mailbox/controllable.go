package mailbox

import (
	"crypto/sha256"
	"sync"

	"github.com/holdmail/holdmail/appliance/did"
)

// maxControllable is how many DIDs are remembered, in about 300 KB of memory.
const maxControllable = 4096

// controllable remembers DIDs whose control can be proved, because finding that out takes a square root on the curve of
// their key. It forgets all when it is full. The zero value is ready for use.
type controllable struct {
	mu    sync.RWMutex // guards known
	known map[[sha256.Size]byte]struct{}
}

// is reports whether id.CheckControllable returns nil.
func (c *controllable) is(id did.ID) bool {
	hash := sha256.Sum256([]byte(id))
	c.mu.RLock()
	_, known := c.known[hash]
	c.mu.RUnlock()
	if known || id.CheckControllable() != nil {
		return known
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || len(c.known) == maxControllable {
		c.known = map[[sha256.Size]byte]struct{}{}
	}
	c.known[hash] = struct{}{}
	return true
}
