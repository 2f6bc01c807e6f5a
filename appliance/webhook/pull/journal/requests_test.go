package journal_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// The spacers rely on the way in which bbolt splits and merges leaves.
func TestALargeRequestIsWrittenOnce(t *testing.T) {
	const large, otherPages = 100 << 10, 48 << 10
	f := newFixture(t)
	f.limits.LogBytes = 16 << 20
	f.restart()
	sizes := []int{large, large, large, large, large, 10, large, 10, 10, large, 3000, large, large}
	for i, size := range sizes {
		e, before := delivery(fmt.Sprint(i), journal.Accepted), f.WrittenBytes()
		e.Sealed = bytes.Repeat([]byte{byte(i)}, size)
		check(t, f.Save(start(), &e))
		check(t, f.Commit())
		if written := f.WrittenBytes() - before; written > int64(size+otherPages) {
			t.Errorf("request %d has %d bytes, and its commit has written %d", i, size, written)
		}
	}
	for i, size := range sizes {
		if got, err := f.Sealed(uint64(i + 1)); err != nil || !bytes.Equal(got, bytes.Repeat([]byte{byte(i)}, size)) {
			t.Errorf("request %d has %d bytes, %v; want its %d", i, len(got), err, size)
		}
	}
	if stats, err := f.RequestStats(); err != nil || stats.LeafPageN > len(sizes)+1 {
		t.Errorf("%d leaves, %v; want at most one for each request, and the last", stats.LeafPageN, err)
	}
	check(t, f.Expire(start().Add(f.limits.LogAge)))
	if stats, err := f.RequestStats(); err != nil || stats.KeyN != 0 {
		t.Errorf("%d keys are left, %v; want none", stats.KeyN, err)
	}
}
