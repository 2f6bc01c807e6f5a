package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/policyroom"
)

// scopeKey returns the key of a scope. It consists of hashes, so that policies can be copied from an engine that
// has nothing else.
func scopeKey(s storage.PolicyScope) string {
	return storage.NameOf(s.Persona).String() + storage.NameOf(s.Recipient).String()
}

// Policies returns what was set last for each scope, all at the same moment. The zero record stands for a
// scope for which nothing was ever set.
func (m *Mailbox) Policies(ctx context.Context, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	return m.ReadPolicies(ctx, storage.PolicyRead{}, scopes...)
}

// ReadPolicies is like Policies, and does what read says.
func (m *Mailbox) ReadPolicies(ctx context.Context, read storage.PolicyRead, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	var keys []string
	for _, s := range scopes {
		keys = append(keys, scopeKey(s))
	}
	return m.policies(ctx, read, keys...)
}

func (m *Mailbox) policies(ctx context.Context, read storage.PolicyRead, keys ...string) ([]storage.PolicyRecord, error) {
	r, err := m.store.call(ctx, "policies", append([]any{read.MaxBytes, useInterval}, anys(keys)...)...)
	if err == nil && read.MaxBytes > 0 && r.number(0) > read.MaxBytes {
		err = &storage.PolicySizeError{Bytes: r.number(0)}
	}
	if err != nil {
		return nil, fmt.Errorf("reading policies: %w", err)
	}
	if stale := r.number(1) == 1; stale && read.ForMail {
		m.recordUse(ctx, keys)
	}
	records := make([]storage.PolicyRecord, len(keys))
	for i := range records {
		records[i] = r[2+2*i:].policy()
	}
	return records, nil
}

// useInterval is policyroom.UseInterval in milliseconds.
const useInterval = int64(policyroom.UseInterval / time.Millisecond)

// recordUse writes down that policies are in use now. After a failure, their next message tries again.
func (m *Mailbox) recordUse(ctx context.Context, keys []string) {
	if _, err := m.store.call(ctx, "use_policies", append([]any{useInterval}, anys(keys)...)...); err != nil {
		m.store.log.Debug("the use of a delivery policy could not be recorded", "cause", err)
	}
}

// Personas yields what each recipient has set for its persona of this name, including records without a
// document.
func (m *Mailbox) Personas(ctx context.Context, name string) iter.Seq2[storage.PolicyRecord, error] {
	next := func(cursor string) (reply, error) {
		return m.store.call(ctx, "personas", storage.NameOf(name).String(), cursor, pageLength, pageBytes)
	}
	return list(next, 2, reply.policy)
}

// SetPolicy replaces what is set for a scope. An empty document clears it, and the revision stays. It returns
// a *storage.RevisionError unless the revision of r is the last one plus one, and storage.ErrFull if r would
// exceed a cap. A document that is not longer than the one that it replaces can always be set. At a cap,
// other records make room as package policyroom says. The revisions of a scope begin again if its record was
// removed.
func (m *Mailbox) SetPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source) error {
	return m.setPolicy(ctx, scope, r, from, false)
}

// SetListedPolicy is like SetPolicy, for an owner on the relay's list: see storage.PolicyCaps.
func (m *Mailbox) SetListedPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source) error {
	return m.setPolicy(ctx, scope, r, from, true)
}

func (m *Mailbox) setPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source, listed bool) error {
	// Changes of this relay wait for each other. Otherwise a flood of them would make each begin again.
	select {
	case m.store.policies <- struct{}{}:
		defer func() { <-m.store.policies }()
	case <-ctx.Done():
		return fmt.Errorf("setting a policy: %w", ctx.Err())
	case <-time.After(callTimeout):
		return fmt.Errorf("setting a policy: too many changes: %w", storage.ErrUnavailable)
	}
	for {
		err := m.tryPolicy(ctx, scope, r, from, listed)
		if errors.Is(err, errChanged) {
			continue
		}
		if err != nil {
			return fmt.Errorf("setting a policy: %w", err)
		}
		return nil
	}
}

// tryPolicy sets a policy. It returns errChanged if another policy has changed at the same time, or if it had to
// make the index first.
func (m *Mailbox) tryPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source, listed bool) error {
	key := scopeKey(scope)
	caps := m.store.opts.Policies
	state, err := m.store.call(ctx, "policy_state", caps.MinBytes, key, scope.Recipient, len(r.Document), from.Onion, from.Name)
	if errors.Is(err, errUncounted) {
		return cmp.Or(m.store.renewPolicyIndex(ctx), error(errChanged))
	}
	if err != nil {
		return err
	}
	if current := uint64(state.number(1)); r.Revision != current+1 {
		return &storage.RevisionError{Current: current}
	}
	// A document that does not become longer keeps its source: two sources could otherwise hand over
	// their records to each other and exceed their share.
	source, grows := state.text(2), state.number(3) == 1
	var remove []string
	if grows {
		stock := policyStock{ctx, m.store}
		remove, err = m.store.policyRoom.Make(policyroom.Change[string, string]{
			Next:  roomRecord{Key: key, From: source, Size: caps.Counted(int64(len(r.Document))), Set: state.age(4)},
			InUse: state.number(5) == 1, Listed: listed, All: state.number(6), Own: state.number(7), Replaced: stock.record(state[8:]),
		}, stock, caps)
		if err != nil {
			return err
		}
	}
	args := append([]any{caps.MinBytes, state.number(0), key, scope.Recipient, r.Revision, source, r.Document, useInterval}, anys(remove)...)
	if _, err := m.store.call(ctx, "set_policy", args...); err != nil {
		return err
	}
	m.store.evictions.Add(len(remove), m.store.log)
	return nil
}

func (r reply) age(i int) time.Duration { return time.Duration(r.number(i)) * time.Millisecond }

// policy returns the record in the first two elements.
func (r reply) policy() storage.PolicyRecord {
	p := storage.PolicyRecord{Revision: uint64(r.number(0))}
	if document := r.bytes(1); len(document) > 0 {
		p.Document = document
	}
	return p
}
