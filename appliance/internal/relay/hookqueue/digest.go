package hookqueue

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// ErrOtherHooks means that the registered hooks are not those that a poll expects. The store may have been emptied,
// or restored from a backup.
var ErrOtherHooks = errors.New("other hooks are registered")

// Digest identifies a set of hooks.
type Digest [sha256.Size]byte

// DigestOf returns the SHA-256 of the sorted hooks, each taken once.
func DigestOf(hooks []storage.Hook) Digest {
	sorted := slices.SortedFunc(slices.Values(hooks), func(a, b storage.Hook) int { return bytes.Compare(a[:], b[:]) })
	sum := sha256.New()
	for _, hook := range slices.Compact(sorted) {
		sum.Write(hook[:])
	}
	return Digest(sum.Sum(nil))
}

// digestTime is how long the digest of the registered hooks is used again. It is below lookInterval, so that a poll
// that waits reads the hooks at each look, and steady traffic does not read them for each delivery.
const digestTime = 2 * time.Second

// knownDigest is the digest of the hooks that were read last.
type knownDigest struct {
	digest Digest
	until  time.Time
}

// checkHooks returns ErrOtherHooks if the store has other hooks than expected, which may be nil. It reads them before
// it says so, since the home computer may just have registered at another relay. Hooks that cannot be read count as
// expected: they must not keep the queue from being drained.
func (s *Service) checkHooks(ctx context.Context, expected *Digest) error {
	if expected == nil {
		return nil
	}
	if known := s.digest.Load(); known != nil && known.digest == *expected && time.Now().Before(known.until) {
		return nil
	}
	hooks, err := s.store.Registered(ctx)
	if err != nil {
		return nil
	}
	digest := DigestOf(hooks)
	s.digest.Store(&knownDigest{digest, time.Now().Add(digestTime)})
	if digest != *expected {
		return ErrOtherHooks
	}
	return nil
}
