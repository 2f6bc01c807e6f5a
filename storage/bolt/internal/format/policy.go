package format

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Policy is what an owner has set for a scope.
type Policy struct {
	Revision uint64
	Used     time.Duration // the store's age at the last change or message
	From     Share         // source that the entry counts towards
	Document []byte        // valid until the transaction ends
}

// A policy is its revision, its time, its source, the document and a checksum. policySummed takes the place of the first
// byte of the time, which is zero in the entries of versions before 8. They have no checksum.
const PolicyHeadBytes, policySummed = 8 + 8 + 2, 0xff

// Encode encodes the policy for DecodePolicy.
func (p Policy) Encode(key []byte) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, PolicyHeadBytes+len(p.Document)+SumBytes), p.Revision)
	b = binary.BigEndian.AppendUint64(b, policySummed<<56|uint64(p.Used.Milliseconds()))
	return WithSum(key, append(binary.BigEndian.AppendUint16(b, uint16(p.From)), p.Document...))
}

// DecodePolicy decodes the result of Encode. It returns the zero entry if b is nil. For a damaged entry it returns an
// error, and an entry of which only the size is of use.
func DecodePolicy(key, b []byte) (p Policy, err error) {
	if b == nil {
		return p, nil
	}
	value := b
	if len(b) >= PolicyHeadBytes && b[8] != 0 {
		value, err = withoutSum(key, b)
	}
	if err != nil || len(value) < PolicyHeadBytes || len(key) != 2*len(Owner{}) {
		return Policy{Document: b[min(len(b), PolicyHeadBytes+SumBytes):]}, fmt.Errorf("a delivery policy: %w", ErrSum)
	}
	used := time.Duration(binary.BigEndian.Uint64(value[8:])&^(policySummed<<56)) * time.Millisecond
	return Policy{binary.BigEndian.Uint64(value), used, Share(binary.BigEndian.Uint16(value[16:])), value[PolicyHeadBytes:]}, nil
}

// Record returns a copy for callers.
func (p Policy) Record() storage.PolicyRecord {
	r := storage.PolicyRecord{Revision: p.Revision}
	if len(p.Document) > 0 {
		r.Document = bytes.Clone(p.Document)
	}
	return r
}

// PolicyKey returns the key of a scope. It begins with the persona, so that all owners of a persona
// are together.
func PolicyKey(s storage.PolicyScope) []byte {
	persona, recipient := OwnerOf(s.Persona), OwnerOf(s.Recipient)
	return Join(persona[:], recipient[:])
}

// PolicyOwner returns the recipient in the key of a scope.
func PolicyOwner(key []byte) Owner { return Owner(key[len(Owner{}):]) }

func checkPolicy(key, value []byte) error {
	if value == nil {
		return ErrSum
	}
	_, err := DecodePolicy(key, value)
	return err
}

// WithPolicyCheck returns k. If k is the kind of the policies, its check also calls checkDocument, unless that is nil.
func (k Kind) WithPolicyCheck(checkDocument func([]byte) error) Kind {
	if checkDocument == nil || !bytes.Equal(k.Path.Last(), PolicyBucket) {
		return k
	}
	stored := k.Check
	k.Check = func(key, value []byte) error {
		if err := stored(key, value); err != nil {
			return err
		}
		p, _ := DecodePolicy(key, value) // stored has decoded it
		if len(p.Document) == 0 {
			return nil
		}
		if err := checkDocument(p.Document); err != nil {
			return fmt.Errorf("%w: %w", err, storage.ErrDamaged)
		}
		return nil
	}
	return k
}
