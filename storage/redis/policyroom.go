package redis

import (
	"context"

	"github.com/holdmail/holdmail/storage/policyroom"
)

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
	for scan := s.store.pages(); !scan.ended; {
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
		scan.turn(page.text(0))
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
