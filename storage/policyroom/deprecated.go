package policyroom

import (
	"math"

	"github.com/holdmail/holdmail/storage"
)

// Make is like Room.Make for records in memory. others must not have the record that next replaces.
//
// Deprecated: Use a Room, which does not need all records for each change.
func Make[K any, S comparable](others []Record[K, S], next Record[K, S], owners Owners[K], caps storage.PolicyCaps) (remove []K, err error) {
	stock := listed[K, S]{others, owners}
	sources, _ := stock.Sources()
	c := Change[int, S]{Next: Record[int, S]{-1, next.From, next.Size, next.Set}, Own: sources[next.From], InUse: owners.InUse, Listed: owners.Listed}
	for _, bytes := range sources {
		c.All += bytes
	}
	indexes, err := new(Room[int, S]).Make(c, stock, caps)
	for _, i := range indexes {
		remove = append(remove, others[i].Key)
	}
	return remove, err
}

// listed is a Stock in a slice. Its keys are the indexes.
type listed[K any, S comparable] struct {
	records []Record[K, S]
	owners  Owners[K]
}

func (l listed[K, S]) at(i int) Record[int, S] {
	p := l.records[i]
	return Record[int, S]{i, p.From, p.Size, p.Set}
}

func (l listed[K, S]) Sources() (map[S]int64, error) {
	sources := map[S]int64{}
	for _, p := range l.records {
		sources[p.From] += p.Size
	}
	return sources, nil
}

func (l listed[K, S]) Each(do func(Record[int, S])) error {
	for i := range l.records {
		do(l.at(i))
	}
	return nil
}

func (l listed[K, S]) Find(keys []int) (found []Found[int, S], err error) {
	for _, i := range keys {
		f := Found[int, S]{Record: l.at(i)}
		if l.owners.Has(l.records[i].Key) {
			f.OwnerUntil = math.MaxInt64
		}
		found = append(found, f)
	}
	return found, nil
}
