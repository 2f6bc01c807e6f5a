package bolt

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// readPolicy is like format.DecodePolicy. It reports a damaged entry, and returns the zero entry for it.
func (s *Store) readPolicy(key, b []byte) (format.Policy, error) {
	p, err := format.DecodePolicy(key, b)
	if err != nil {
		s.damaged(format.KindOf(format.PolicyBucket).EntryName(key), err)
		return format.Policy{}, err
	}
	return p, nil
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
	if m.store.policies.unused.Load() && !m.store.file.IsClosed() { // this spares each deposit a transaction
		return records, nil
	}
	var use policyUse
	var damage error
	err := m.store.file.View(func(tx *layered.Tx) error {
		var entries []format.Policy
		entries, damage = m.store.policyEntries(tx, scopes)
		if err := checkPolicySize(entries, read.MaxBytes); err != nil {
			return err
		}
		for i, p := range entries {
			records[i] = p.Record()
			if read.ForMail && p.Revision > 0 && isStale(p, m.store.file.Age.Age()) {
				use.add(format.PolicyKey(scopes[i]), p)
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
func (s *Store) policyEntries(tx *layered.Tx, scopes []storage.PolicyScope) (entries []format.Policy, damage error) {
	for _, scope := range scopes {
		key := format.PolicyKey(scope)
		p, err := s.readPolicy(key, format.PoliciesOf(tx).Get(key))
		entries, damage = append(entries, p), cmp.Or(damage, err)
	}
	return entries, damage
}

// checkPolicySize returns an error if the documents have more than maxBytes. Zero means no limit.
func checkPolicySize(entries []format.Policy, maxBytes int64) error {
	var size int64
	for _, p := range entries {
		size += int64(len(p.Document))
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
		persona := format.OwnerOf(name)
		key := persona[:]
		list(ctx, m.store, yield, func(tx *layered.Tx) (storage.PolicyRecord, bool, error) {
			c := format.PoliciesOf(tx).Cursor()
			for k, v := c.Seek(key); bytes.HasPrefix(k, persona[:]); k, v = c.Next() {
				if p, err := m.store.readPolicy(k, v); err == nil && !bytes.Equal(k, key) {
					key = bytes.Clone(k)
					return p.Record(), true, nil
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
	s, key := m.store, format.PolicyKey(scope)
	next := format.Policy{Revision: r.Revision, From: s.shareOf(from), Document: r.Document}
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
	err := s.file.View(func(tx *layered.Tx) (err error) {
		_, grows, err = planPolicy(tx, key, next, 0)
		return err
	})
	if err == nil && grows {
		set.pages = policyPages(len(r.Document))
		_, err = s.policyTotals() // the first change counts here, where no other caller waits for it
	}
	if err == nil {
		err = s.do(ctx, set)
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
func planPolicy(tx *layered.Tx, key []byte, next format.Policy, age time.Duration) (_ format.Policy, grows bool, err error) {
	stored := format.PoliciesOf(tx).Get(key)
	before, damage := format.DecodePolicy(key, stored)
	if next.Revision != before.Revision+1 && (damage == nil || next.Revision == 0) {
		return next, false, &storage.RevisionError{Current: before.Revision}
	}
	next.Used = age
	if stored == nil || len(next.Document) > len(before.Document) {
		return next, true, nil
	}
	// It keeps its source: two sources could otherwise hand over their records to each other
	// and exceed their share.
	next.From = before.From
	return next, false, nil
}

// PersonasOf yields what a recipient has set for each of its personas. It looks at a few keys for each name
// of a persona in the store, and leaves out damaged records. No transaction is open while the caller has a
// record.
func (m *Mailbox) PersonasOf(ctx context.Context, recipient string) iter.Seq2[storage.PolicyRecord, error] {
	return func(yield func(storage.PolicyRecord, error) bool) {
		owner, last := format.OwnerOf(recipient), []byte{0}
		own := format.PolicyKey(storage.PolicyScope{Recipient: recipient})
		list(ctx, m.store, yield, func(tx *layered.Tx) (storage.PolicyRecord, bool, error) {
			c := format.PoliciesOf(tx).Cursor()
			for k, v := c.Seek(last); k != nil; {
				if bytes.HasSuffix(k, owner[:]) && !bytes.Equal(k, last) && !bytes.Equal(k, own) {
					if p, err := m.store.readPolicy(k, v); err == nil {
						last = bytes.Clone(k)
						return p.Record(), true, nil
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
func skipRecipients(key []byte, o format.Owner) []byte {
	persona := key[:len(o)]
	if wanted := format.Join(persona, o[:]); bytes.Compare(wanted, key) >= 0 {
		return wanted
	}
	return format.Join(persona, bytes.Repeat([]byte{0xff}, len(o)+1))
}
