package redis

import (
	"context"
	"maps"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/policyroom"
)

// makePolicyRoom returns the keys of the records that must be removed for next.
func (s *Store) makePolicyRoom(ctx context.Context, next policyroom.Record[string, string], owners policyroom.Owners[string]) ([]string, error) {
	others, removesMail, err := s.allPolicies(ctx)
	if err != nil {
		return nil, err
	}
	delete(others, next.Key)
	owners.Has = func(key string) bool { return removesMail[key] }
	return policyroom.Make(slices.Collect(maps.Values(others)), next, owners, s.opts.Policies)
}

// allPolicies returns all records by key, and whether their recipients remove mail. It reads them in pages, so
// that other calls do not wait.
func (s *Store) allPolicies(ctx context.Context) (all map[string]policyroom.Record[string, string], removesMail map[string]bool, err error) {
	all, removesMail = map[string]policyroom.Record[string, string]{}, map[string]bool{}
	for scan := s.pages(); !scan.ended; {
		page, err := s.call(ctx, "policy_page", scan.cursor)
		if err != nil {
			return nil, nil, err
		}
		for r := page[1:]; len(r) > 0; r = r[5:] {
			key := r.text(0)
			all[key] = policyroom.Record[string, string]{Key: key, From: r.text(1), Size: s.opts.Policies.Counted(r.number(2)), Set: r.age(3)}
			removesMail[key] = r.number(4) == 1
		}
		scan.turn(page.text(0))
	}
	return all, removesMail, nil
}

// policyFigures counts the policies.
func (s *Store) policyFigures(ctx context.Context) (storage.PolicyFigures, error) {
	all, _, err := s.allPolicies(ctx)
	caps := s.opts.Policies
	f := storage.PolicyFigures{Records: len(all), MaxBytes: caps.Bytes, Reserve: caps.Reserve, Evicted: s.evictions.Count()}
	for _, p := range all {
		f.Bytes += p.Size
	}
	return f, err
}
