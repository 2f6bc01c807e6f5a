package policyroom_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/policyroom"
)

const day = 24 * time.Hour

type (
	record = policyroom.Record[int, string]
	found  = policyroom.Found[int, string]
)

// stock is a full store of records with one byte each. It counts how many are read.
type stock struct {
	records map[int]found
	caps    storage.PolicyCaps
	reads   int
	nextKey int
}

// fullStock returns n records. Each was used a millisecond after the one before.
func fullStock(n int) *stock {
	s := &stock{records: map[int]found{}, caps: storage.PolicyCaps{Bytes: int64(n), SourceBytes: int64(n)}, nextKey: n}
	for i := range n {
		s.records[i] = found{Key: i, Size: 1, Set: time.Duration(i) * time.Millisecond}
	}
	return s
}

func (s *stock) Sources() (map[string]int64, error) {
	sources := map[string]int64{}
	for _, f := range s.records {
		sources[f.From] += f.Size
	}
	return sources, nil
}

func (s *stock) Each(do func(record)) error {
	for _, f := range s.records {
		s.reads++
		do(f.Record)
	}
	return nil
}

func (s *stock) Find(keys []int) (all []found, err error) {
	for _, key := range keys {
		all, s.reads = append(all, s.records[key]), s.reads+1
	}
	return all, nil
}

// add adds a record at an age, and returns the key of the one that has made room, or -1 if it is refused.
func (s *stock) add(t *testing.T, r *policyroom.Room[int, string], now time.Duration) int {
	t.Helper()
	next, all := record{Key: s.nextKey, Size: 1, Set: now}, int64(len(s.records))
	remove, err := r.Make(policyroom.Change[int, string]{Next: next, All: all, Own: all}, s, s.caps)
	if errors.Is(err, storage.ErrFull) {
		return -1
	}
	if err != nil || len(remove) != 1 {
		t.Fatalf("Make = %v, %v; want one record", remove, err)
	}
	delete(s.records, remove[0])
	s.records[next.Key], s.nextKey = found{Record: next}, s.nextKey+1
	return remove[0]
}

func TestARoomSeesWhatOthersHaveDone(t *testing.T) {
	s := fullStock(6)
	var one, other policyroom.Room[int, string]
	now := 100 * day
	got := []int{s.add(t, &one, now), s.add(t, &other, now)}
	s.records[2] = found{Key: 2, Size: 1, Set: now}                             // used
	s.records[3] = found{Record: s.records[3].Record, OwnerUntil: now + day/2}  // its owner is forgotten soon
	s.records[4] = found{Record: s.records[4].Record, OwnerUntil: now + 10*day} // and this one later
	for _, later := range []time.Duration{0, day/2 - 1, day / 2, 10*day - 1, 10 * day} {
		got = append(got, s.add(t, &one, now+later))
	}
	if want := []int{0, 1, 5, -1, 3, -1, 4}; !slices.Equal(got, want) {
		t.Errorf("the records %v have made room, want %v", got, want)
	}
}

func TestARoomReadsAllRecordsOnceADay(t *testing.T) {
	for name, tt := range map[string]struct {
		now, ownerUntil time.Duration
		maxReads        int // for each change
	}{
		"all are new":            {now: day},
		"all are idle":           {now: 100 * day, maxReads: 4},
		"all owners remove mail": {now: 100 * day, ownerUntil: 150 * day},
	} {
		s := fullStock(5000)
		for key, f := range s.records {
			s.records[key] = found{Record: f.Record, OwnerUntil: tt.ownerUntil}
		}
		var r policyroom.Room[int, string]
		s.add(t, &r, tt.now)
		s.reads = 0
		for hour := range time.Duration(24) {
			s.add(t, &r, tt.now+hour*time.Hour)
		}
		if s.reads > 24*tt.maxReads {
			t.Errorf("%s: 24 changes have read %d records, want at most %d", name, s.reads, 24*tt.maxReads)
		}
	}
}

func TestMakeTakesTheOldestOfTheLargestSource(t *testing.T) {
	s := &stock{records: map[int]found{
		0: {Record: record{0, "small", 1, 0}},
		1: {Record: record{1, "large", 1, 3}},
		2: {Record: record{2, "large", 1, 2}},
		3: {Record: record{3, "large", 1, 1}, OwnerUntil: 200 * day},
	}}
	change := policyroom.Change[int, string]{Next: record{4, "new", 1, 100 * day}, All: 4}
	got, err := new(policyroom.Room[int, string]).Make(change, s, storage.PolicyCaps{Bytes: 4, SourceBytes: 4})
	if err != nil || !slices.Equal(got, []int{2}) {
		t.Errorf("Make = %v, %v; want [2]", got, err)
	}
}
