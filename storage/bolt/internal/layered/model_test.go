package layered

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// model is a bucket, or a value if entries is nil.
type model struct {
	value    []byte
	sequence uint64
	entries  map[string]*model
}

func newBucket() *model { return &model{entries: map[string]*model{}} }

func (m *model) isBucket() bool { return m != nil && m.entries != nil }

func (m *model) keys() []string { return slices.Sorted(maps.Keys(m.entries)) }

func (m *model) clone() *model {
	if !m.isBucket() {
		return m
	}
	c := &model{sequence: m.sequence, entries: map[string]*model{}}
	for key, inner := range m.entries {
		c.entries[key] = inner.clone()
	}
	return c
}

func (m *model) is(value []byte) bool {
	return bytes.Equal(value, m.value) && (value == nil) == m.isBucket()
}

func show(value []byte) string {
	return fmt.Sprintf("%d bytes (%x, nil %v)", len(value), crc32.ChecksumIEEE(value), value == nil)
}

// wantTree reads a tree in every way.
func (m *model) wantTree(t *testing.T, tree Tree) {
	t.Helper()
	if !tree.Exists() || tree.Sequence() != m.sequence {
		t.Fatalf("the bucket %q is missing, or lacks the sequence %d", tree.Name(), m.sequence)
	}
	keys := m.keys()
	want := func(way string, i int, k, v []byte) {
		t.Helper()
		isEnd := i < 0 || i >= len(keys)
		if isEnd && k == nil {
			return
		}
		if isEnd || string(k) != keys[i] || !m.entries[keys[i]].is(v) {
			t.Fatalf("%s in %q: got %q with %s, want key %d of %q", way, tree.Name(), k, show(v), i, keys)
		}
	}
	forwards, backwards := tree.Cursor(), tree.Cursor()
	k, v := forwards.First()
	last, lastValue := backwards.Last()
	for i := 0; ; i++ {
		want("Next", i, k, v)
		want("Prev", len(keys)-1-i, last, lastValue)
		if i == len(keys) {
			break
		}
		k, v = forwards.Next()
		last, lastValue = backwards.Prev()
	}
	for n := range keyCount {
		key := keyOf(n)
		i, _ := slices.BinarySearch(keys, string(key))
		k, v = forwards.Seek(key)
		want("Seek", i, k, v)
		k, v = forwards.Next()
		want("Next after Seek", i+1, k, v)
		switch e, got, inner := m.entries[string(key)], tree.Get(key), tree.Bucket(key); {
		case e.isBucket() && got == nil:
			e.wantTree(t, inner)
		case inner.Exists(), e == nil && got != nil, e != nil && !e.is(got):
			t.Fatalf("%q in %q: got %s, a bucket %v; want %+v", key, tree.Name(), show(got), inner.Exists(), e)
		}
	}
}

// wantPages is wantTree without bbolt.
func (m *model) wantPages(t *testing.T, f *pages.File, tree pages.Tree) {
	t.Helper()
	var got []string
	err := f.Walk(t.Context(), tree, pages.Visitor{
		Damaged: func(_, _ []byte, err error) error { return err },
		Element: func(e pages.Element) error {
			got = append(got, string(e.Key))
			switch want := m.entries[string(e.Key)]; {
			case want.isBucket() && e.Bucket != nil:
				want.wantPages(t, f, *e.Bucket)
			case want == nil || e.Bucket != nil || !want.is(e.Value):
				t.Fatalf("Walk: got %q with %s, want %+v", e.Key, show(e.Value), want)
			}
			return nil
		},
	})
	if err != nil || !slices.Equal(got, m.keys()) || tree.Sequence != m.sequence {
		t.Fatalf("Walk: got %q with the sequence %d, %v; want %q with %d", got, tree.Sequence, err, m.keys(), m.sequence)
	}
	for n := range keyCount {
		e, ok, _, err := f.Find(tree, keyOf(n))
		want := m.entries[string(keyOf(n))]
		isOtherValue := ok && want != nil && !want.isBucket() && !want.is(e.Value)
		if err != nil || ok != (want != nil) || (e.Bucket != nil) != want.isBucket() || isOtherValue {
			t.Fatalf("Find(%q): got %s, %v, %v; want %+v", keyOf(n), show(e.Value), ok, err, want)
		}
	}
}
