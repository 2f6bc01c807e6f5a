package identity

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// Push identifies the push that a request reports. It has no refs for any other event.
type Push struct {
	ID   [sha256.Size]byte // it is equal in a sender's resends
	Refs Refs
}

// Refs has sorted digests, each of a path of the hook, a repository and a ref.
type Refs []uint64

// Without returns the refs that other lacks.
func (s Refs) Without(other Refs) Refs {
	return slices.DeleteFunc(slices.Clone(s), func(ref uint64) bool {
		_, found := slices.BinarySearch(other, ref)
		return found
	})
}

// Overlaps reports whether both have a ref in common.
func (s Refs) Overlaps(other Refs) bool { return len(s.Without(other)) < len(s) }

// PushOf returns the push of a request to a path. trial is the token of a test event, or "".
func PushOf(r webhook.Request, path, trial string) (p Push) {
	found := signature.PushOf(r)
	if len(found.Refs) == 0 {
		return p
	}
	place := digestOf(path, found.Repository)
	for _, ref := range found.Refs {
		sum := digestOf(string(place[:]), ref)
		p.Refs = append(p.Refs, binary.BigEndian.Uint64(sum[:]))
	}
	slices.Sort(p.Refs)
	p.ID = digestOf(path, found.ID, trial, string(r.Body))
	return p
}

func digestOf(parts ...string) [sha256.Size]byte {
	d := sha256.New()
	for _, part := range parts {
		WriteWithLength(d, part)
	}
	return [sha256.Size]byte(d.Sum(nil))
}
