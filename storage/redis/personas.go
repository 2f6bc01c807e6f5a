package redis

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/storage"
)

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
