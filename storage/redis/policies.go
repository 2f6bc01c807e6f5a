package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/policyroom"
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
	r, err := m.store.call(ctx, "policies", append([]any{read.MaxBytes, useIntervalMillis}, anys(keys)...)...)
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

// useIntervalMillis is policyroom.UseInterval in milliseconds.
const useIntervalMillis = int64(policyroom.UseInterval / time.Millisecond)

// recordUse writes down that policies are in use now. After a failure, their next message tries again.
func (m *Mailbox) recordUse(ctx context.Context, keys []string) {
	if _, err := m.store.call(ctx, "use_policies", append([]any{useIntervalMillis}, anys(keys)...)...); err != nil {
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
	case m.store.policyLock <- struct{}{}:
		defer func() { <-m.store.policyLock }()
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
	args := append([]any{caps.MinBytes, state.number(0), key, scope.Recipient, r.Revision, source, r.Document, useIntervalMillis}, anys(remove)...)
	if _, err := m.store.call(ctx, "set_policy", args...); err != nil {
		return err
	}
	m.store.evictions.Add(len(remove), m.store.log)
	return nil
}

// policy returns the record in the first two elements.
func (r reply) policy() storage.PolicyRecord {
	p := storage.PolicyRecord{Revision: uint64(r.number(0))}
	if document := r.bytes(1); len(document) > 0 {
		p.Document = document
	}
	return p
}

// PersonasOf yields what a recipient has set for each of its personas.
func (m *Mailbox) PersonasOf(ctx context.Context, recipient string) iter.Seq2[storage.PolicyRecord, error] {
	return func(yield func(storage.PolicyRecord, error) bool) {
		scopes, err := m.store.personaScopes(ctx, storage.NameOf(recipient).String())
		if err != nil {
			yield(storage.PolicyRecord{}, err)
			return
		}
		for _, scope := range scopes {
			records, err := m.policies(ctx, storage.PolicyRead{}, scope)
			if err != nil {
				yield(storage.PolicyRecord{}, err)
				return
			}
			if !yield(records[0], nil) {
				return
			}
		}
	}
}

// personaScopes returns the keys of the records that the recipient with this hash has set for its personas.
func (s *Store) personaScopes(ctx context.Context, recipient string) (scopes []string, err error) {
	next := func(cursor string) (reply, error) {
		return s.call(ctx, "scopes_of", s.opts.Policies.MinBytes, recipient, cursor, pageLength)
	}
	for scope, err := range list(next, 1, func(r reply) string { return r.text(0) }) {
		if errors.Is(err, errUncounted) {
			return s.searchPersonaScopes(ctx, recipient)
		}
		if err != nil {
			return nil, err
		}
		scopes = append(scopes, scope)
	}
	return scopes, nil
}

func (s *Store) searchPersonaScopes(ctx context.Context, recipient string) ([]string, error) {
	index, err := s.freshPolicyIndex(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(index.personas, func(scope string) bool { return !strings.HasSuffix(scope, recipient) }), nil
}

// errUncounted means that the index of the policies is not valid: see script/policyindex.lua.
const errUncounted statusError = "uncounted"

// policyIndex is what the server keeps about all policies together.
type policyIndex struct {
	version  int64 // the version of the policies before they were read
	records  int
	bytes    int64
	sources  map[string]int64 // the bytes that each source has set
	personas []string         // keys of the records that are for a persona
}

// countPolicies makes the index from all records.
func (s *Store) countPolicies(ctx context.Context) (policyIndex, error) {
	version, err := s.call(ctx, "policy_changes")
	if err != nil {
		return policyIndex{}, err
	}
	index, noPersona := policyIndex{version: version.number(0), sources: map[string]int64{}}, storage.NameOf("").String()
	err = policyStock{ctx, s}.Each(func(p roomRecord) {
		index.records, index.bytes = index.records+1, index.bytes+p.Size
		index.sources[p.From] += p.Size
		if !strings.HasPrefix(p.Key, noPersona) {
			index.personas = append(index.personas, p.Key)
		}
	})
	return index, err
}

// savePolicyIndex saves the index. It returns errChanged if a policy has changed since the index was begun.
func (s *Store) savePolicyIndex(ctx context.Context, index policyIndex) error {
	args := []any{s.opts.Policies.MinBytes, index.version, index.bytes, len(index.sources)}
	for source, bytes := range index.sources {
		args = append(args, source, bytes)
	}
	_, err := s.call(ctx, "index_policies", append(args, anys(index.personas)...)...)
	return err
}

// renewPolicyIndex makes the index and saves it.
func (s *Store) renewPolicyIndex(ctx context.Context) error {
	index, err := s.countPolicies(ctx)
	if err != nil {
		return err
	}
	return s.savePolicyIndex(ctx, index)
}

// freshPolicyIndex makes the index for a caller that only reads, and saves it if the server allows that.
func (s *Store) freshPolicyIndex(ctx context.Context) (policyIndex, error) {
	index, err := s.countPolicies(ctx)
	if err == nil {
		_ = s.savePolicyIndex(ctx, index) // the next caller counts again
	}
	return index, err
}

// policyFigures returns the totals of the policies.
func (s *Store) policyFigures(ctx context.Context) (storage.PolicyFigures, error) {
	caps := s.opts.Policies
	f := storage.PolicyFigures{MaxBytes: caps.Bytes, Reserve: caps.Reserve, Evicted: s.evictions.Count()}
	r, err := s.call(ctx, "policy_totals", caps.MinBytes)
	if err == nil {
		f.Records, f.Bytes = int(r.number(0)), r.number(1)
	} else if errors.Is(err, errUncounted) {
		var index policyIndex
		index, err = s.freshPolicyIndex(ctx)
		f.Records, f.Bytes = index.records, index.bytes
	}
	return f, err
}

// roomRecord is a policy as package policyroom sees it.
type roomRecord = policyroom.Record[string, string]

// policyStock is a policyroom.Stock for one change.
type policyStock struct {
	ctx   context.Context
	store *Store
}

// record returns the record whose key, source, length and last use begin r.
func (s policyStock) record(r reply) roomRecord {
	if r.number(2) < 0 {
		return roomRecord{}
	}
	return roomRecord{Key: r.text(0), From: r.text(1), Size: s.store.opts.Policies.Counted(r.number(2)), Set: r.age(3)}
}

func (s policyStock) Sources() (map[string]int64, error) {
	r, err := s.store.call(s.ctx, "policy_sources")
	sources := make(map[string]int64, len(r)/2)
	for ; err == nil && len(r) > 0; r = r[2:] {
		sources[r.text(0)] = r.number(1)
	}
	return sources, err
}

// Each reads the records in pages, so that other calls do not wait.
func (s policyStock) Each(do func(roomRecord)) error {
	seen := map[string]bool{}
	for scan := s.store.newScan(); !scan.ended; {
		page, err := s.store.call(s.ctx, "policy_page", scan.cursor)
		if err != nil {
			return err
		}
		for r := page[1:]; len(r) > 0; r = r[4:] {
			if p := s.record(r); !seen[p.Key] {
				seen[p.Key] = true
				do(p)
			}
		}
		scan.advance(page.text(0))
	}
	return nil
}

func (s policyStock) Find(keys []string) (found []policyroom.Found[string, string], err error) {
	r, err := s.store.call(s.ctx, "find_policies", anys(keys)...)
	for ; err == nil && len(r) > 0; r = r[5:] {
		found = append(found, policyroom.Found[string, string]{Record: s.record(r), OwnerUntil: r.age(4)})
	}
	return found, err
}
