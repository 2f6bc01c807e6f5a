package bolt

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// policyEntry is what an owner has set for a scope.
type policyEntry struct {
	revision uint64
	used     time.Duration // the store's age at the last change or message: see recordUse
	from     share         // source that the entry counts towards
	document []byte        // valid until the transaction ends
}

// A policy is its revision, its time, its source, the document and a checksum. policySummed takes the place of the first
// byte of the time, which is zero in the entries of versions before 8. They have no checksum.
const policyHeadBytes, policySummed = 8 + 8 + 2, 0xff

func (p policyEntry) encode(key []byte) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, policyHeadBytes+len(p.document)+sumBytes), p.revision)
	b = binary.BigEndian.AppendUint64(b, policySummed<<56|uint64(p.used.Milliseconds()))
	return withSum(key, append(binary.BigEndian.AppendUint16(b, uint16(p.from)), p.document...))
}

// decodePolicy decodes the result of encode. It returns the zero entry if b is nil. For a damaged entry it returns an
// error, and an entry of which only the size is of use.
func decodePolicy(key, b []byte) (p policyEntry, err error) {
	if b == nil {
		return p, nil
	}
	value := b
	if len(b) >= policyHeadBytes && b[8] != 0 {
		value, err = withoutSum(key, b)
	}
	if err != nil || len(value) < policyHeadBytes || len(key) != 2*len(owner{}) {
		return policyEntry{document: b[min(len(b), policyHeadBytes+sumBytes):]}, fmt.Errorf("a delivery policy: %w", errSum)
	}
	used := time.Duration(binary.BigEndian.Uint64(value[8:])&^(policySummed<<56)) * time.Millisecond
	return policyEntry{binary.BigEndian.Uint64(value), used, share(binary.BigEndian.Uint16(value[16:])), value[policyHeadBytes:]}, nil
}

// readPolicy is like decodePolicy. It reports a damaged entry, and returns the zero entry for it.
func (s *Store) readPolicy(key, b []byte) (policyEntry, error) {
	p, err := decodePolicy(key, b)
	if err != nil {
		s.damaged(kindOf(policyBucket).entryName(key), err)
		return policyEntry{}, err
	}
	return p, nil
}

// record returns a copy for callers.
func (p policyEntry) record() storage.PolicyRecord {
	r := storage.PolicyRecord{Revision: p.revision}
	if len(p.document) > 0 {
		r.Document = bytes.Clone(p.document)
	}
	return r
}

func policiesOf(tx *layered.Tx) tree { return treeOf(tx, optionalBucket).Bucket(policyBucket) }

// policyKey returns the key of a scope. It begins with the persona, so that all owners of a persona
// are together.
func policyKey(s storage.PolicyScope) []byte {
	persona, recipient := ownerOf(s.Persona), ownerOf(s.Recipient)
	return join(persona[:], recipient[:])
}

// Policies returns what was set last for each scope, all at the same moment. The zero record stands
// for a scope for which nothing was ever set. If a record is damaged, Policies returns storage.ErrDamaged together
// with all records, and the damaged one is zero.
func (m *Mailbox) Policies(ctx context.Context, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	return m.ReadPolicies(ctx, storage.PolicyRead{}, scopes...)
}

// ReadPolicies is like Policies, and does what read says.
func (m *Mailbox) ReadPolicies(ctx context.Context, read storage.PolicyRead, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	records := make([]storage.PolicyRecord, len(scopes))
	if m.store.policies.unused.Load() && !m.store.writer.isClosed() { // this spares each deposit a transaction
		return records, nil
	}
	var use policyUse
	var damage error
	err := m.store.view(func(tx *layered.Tx) error {
		var entries []policyEntry
		entries, damage = m.store.policyEntries(tx, scopes)
		if err := checkPolicySize(entries, read.MaxBytes); err != nil {
			return err
		}
		for i, p := range entries {
			records[i] = p.record()
			if read.ForMail && p.revision > 0 && p.isStale(m.store.age.Age()) {
				use.add(policyKey(scopes[i]), p)
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading policies: %w", err)
	}
	m.store.recordUse(ctx, use)
	if damage != nil {
		return records, fmt.Errorf("reading policies: %w", damage)
	}
	return records, nil
}

// policyEntries returns the entry of each scope, also if the error says that one is damaged.
func (s *Store) policyEntries(tx *layered.Tx, scopes []storage.PolicyScope) (entries []policyEntry, damage error) {
	for _, scope := range scopes {
		key := policyKey(scope)
		p, err := s.readPolicy(key, policiesOf(tx).Get(key))
		entries, damage = append(entries, p), cmp.Or(damage, err)
	}
	return entries, damage
}

// checkPolicySize returns an error if the documents have more than maxBytes. Zero means no limit.
func checkPolicySize(entries []policyEntry, maxBytes int64) error {
	var size int64
	for _, p := range entries {
		size += int64(len(p.document))
	}
	if maxBytes > 0 && size > maxBytes {
		return &storage.PolicySizeError{Bytes: size}
	}
	return nil
}

// Personas yields what each recipient has set for its persona of this name, including records
// without a document. It leaves out damaged records. No transaction is open while the caller has a record.
func (m *Mailbox) Personas(ctx context.Context, name string) iter.Seq2[storage.PolicyRecord, error] {
	return func(yield func(storage.PolicyRecord, error) bool) {
		persona := ownerOf(name)
		key := persona[:]
		list(ctx, m.store, yield, func(tx *layered.Tx) (storage.PolicyRecord, bool, error) {
			c := policiesOf(tx).Cursor()
			for k, v := c.Seek(key); bytes.HasPrefix(k, persona[:]); k, v = c.Next() {
				if p, err := m.store.readPolicy(k, v); err == nil && !bytes.Equal(k, key) {
					key = bytes.Clone(k)
					return p.record(), true, nil
				}
			}
			return storage.PolicyRecord{}, false, nil
		})
	}
}

// SetPolicy replaces what is set for a scope. An empty document clears it, and the revision stays.
// Once SetPolicy returns nil, the change is on the disk. It returns a *storage.RevisionError unless
// the revision of r is the last one plus one, storage.ErrFull if r would exceed a cap, and
// storage.ErrDiskFull if the disk has too little free space. A document that is not longer than the
// one that it replaces can always be set. A damaged record has no known revision, so any replaces it.
//
// At a cap, other records make room as package policyroom says. The revisions of a scope begin again if
// its record was removed.
func (m *Mailbox) SetPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source) error {
	return m.setPolicy(ctx, scope, r, from, false)
}

// SetListedPolicy is like SetPolicy, for an owner on the relay's list: see storage.PolicyCaps.
func (m *Mailbox) SetListedPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source) error {
	return m.setPolicy(ctx, scope, r, from, true)
}

func (m *Mailbox) setPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source, listed bool) error {
	s, key := m.store, policyKey(scope)
	next := policyEntry{revision: r.Revision, from: s.shareOf(from), document: r.Document}
	evicted := 0
	set := &task{bytes: len(r.Document), work: func(t *txn) error {
		entry, grows, err := planPolicy(t.tx, key, next, t.mail.age)
		evicted = 0
		if err == nil && grows {
			evicted, err = s.makePolicyRoom(t, key, entry, listed)
		}
		if err != nil {
			return err
		}
		return s.putPolicy(t, key, entry)
	}}
	var grows bool
	err := s.view(func(tx *layered.Tx) (err error) {
		_, grows, err = planPolicy(tx, key, next, 0)
		return err
	})
	if err == nil && grows {
		set.pages = policyPages(len(r.Document))
		_, err = s.policyTotals() // the first change counts here, where no other caller waits for it
	}
	if err == nil {
		err = s.writer.do(ctx, set)
	}
	if err != nil {
		return fmt.Errorf("setting a policy: %w", err)
	}
	s.evictions.Add(evicted, s.opts.Log)
	return nil
}

// policyPages estimates how many pages it takes to write a document. Its page also has its neighbours.
func policyPages(document int) int64 { return depositPages(4*document, 1) }

// planPolicy returns the entry that sets next at this age and whether it needs more room, or a *storage.RevisionError.
func planPolicy(tx *layered.Tx, key []byte, next policyEntry, age time.Duration) (_ policyEntry, grows bool, err error) {
	stored := policiesOf(tx).Get(key)
	before, damage := decodePolicy(key, stored)
	if next.revision != before.revision+1 && (damage == nil || next.revision == 0) {
		return next, false, &storage.RevisionError{Current: before.revision}
	}
	next.used = age
	if stored == nil || len(next.document) > len(before.document) {
		return next, true, nil
	}
	// It keeps its source: two sources could otherwise hand over their records to each other
	// and exceed their share.
	next.from = before.from
	return next, false, nil
}

// policyOwner returns the recipient in the key of a scope.
func policyOwner(key []byte) owner { return owner(key[len(owner{}):]) }

func checkPolicy(key, value []byte) error {
	if value == nil {
		return errSum
	}
	_, err := decodePolicy(key, value)
	return err
}

// PersonasOf yields what a recipient has set for each of its personas. It looks at a few keys for each name
// of a persona in the store, and leaves out damaged records. No transaction is open while the caller has a
// record.
func (m *Mailbox) PersonasOf(ctx context.Context, recipient string) iter.Seq2[storage.PolicyRecord, error] {
	return func(yield func(storage.PolicyRecord, error) bool) {
		owner, last := ownerOf(recipient), []byte{0}
		own := policyKey(storage.PolicyScope{Recipient: recipient})
		list(ctx, m.store, yield, func(tx *layered.Tx) (storage.PolicyRecord, bool, error) {
			c := policiesOf(tx).Cursor()
			for k, v := c.Seek(last); k != nil; {
				if bytes.HasSuffix(k, owner[:]) && !bytes.Equal(k, last) && !bytes.Equal(k, own) {
					if p, err := m.store.readPolicy(k, v); err == nil {
						last = bytes.Clone(k)
						return p.record(), true, nil
					}
				}
				passed := k
				k, v = c.Next()
				if len(k) == len(own) && bytes.HasPrefix(passed, k[:len(owner)]) {
					k, v = c.Seek(skipRecipients(k, owner))
				}
			}
			return storage.PolicyRecord{}, false, nil
		})
	}
}

// skipRecipients returns the key of o in the persona of key, or a key behind that persona if o comes before key.
func skipRecipients(key []byte, o owner) []byte {
	persona := key[:len(o)]
	if wanted := join(persona, o[:]); bytes.Compare(wanted, key) >= 0 {
		return wanted
	}
	return join(persona, bytes.Repeat([]byte{0xff}, len(o)+1))
}

// withPolicyCheck returns k. If k is the kind of the policies, its check also asks Options.CheckPolicy about each document.
func (o Options) withPolicyCheck(k kind) kind {
	if o.CheckPolicy == nil || !bytes.Equal(k.path.last(), policyBucket) {
		return k
	}
	stored := k.check
	k.check = func(key, value []byte) error {
		if err := stored(key, value); err != nil {
			return err
		}
		p, _ := decodePolicy(key, value) // stored has decoded it
		if len(p.document) == 0 {
			return nil
		}
		if err := o.CheckPolicy(p.document); err != nil {
			return fmt.Errorf("%w: %w", err, errDamaged)
		}
		return nil
	}
	return k
}
