package bolt

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/bbolt"
)

// changes are the keys that commits have changed since a moment. A compaction copies them again.
// Only the leader of the writer adds keys.
type changes struct {
	keys map[changedKey]struct{}
	lost bool // there were more keys than maxChanges
}

type changedKey struct{ tree, key string }

// maxChanges limits the memory of changes to about 5 MB.
const maxChanges = 1 << 15

func newChanges() *changes { return &changes{keys: map[changedKey]struct{}{}} }

// add records a key, unless c is nil, as it is without a compaction.
func (c *changes) add(tree, key []byte) {
	switch {
	case c == nil || c.lost:
	case len(c.keys) < maxChanges:
		c.keys[changedKey{string(tree), string(key)}] = struct{}{}
	default:
		c.keys, c.lost = nil, true
	}
}

// sorted returns the keys in the order of the file.
func (c *changes) sorted() []changedKey {
	return slices.SortedFunc(maps.Keys(c.keys), func(a, b changedKey) int {
		return cmp.Or(strings.Compare(a.tree, b.tree), strings.Compare(a.key, b.key))
	})
}

// copyKeys makes keys equal to those of the store, until the step is full. It returns the rest.
func (c *copier) copyKeys(to, from *bbolt.Tx, keys []changedKey) (rest []changedKey, err error) {
	for i, k := range keys {
		if c.left <= 0 {
			return keys[i:], nil
		}
		c.left -= keyCost
		p := c.trees[slices.IndexFunc(c.trees, func(p bucketPath) bool { return string(p.last()) == k.tree })]
		if err := c.copyKey(p.find(to), p.find(from), []byte(k.key)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (c *copier) copyKey(to, from *bbolt.Bucket, key []byte) error {
	value, is := find(from, key)
	old, was := find(to, key)
	switch {
	case is && was && (value == nil || bytes.Equal(value, old)): // a body has no value, and never changes
		return nil
	case is:
		return c.add(to, from, key, value)
	case was:
		return c.remove(to, key, old)
	}
	return nil
}

// find returns the value of a key, which is nil for a bucket, and reports whether b has the key.
func find(b *bbolt.Bucket, key []byte) (value []byte, ok bool) {
	k, value := tree{bucket: b}.Cursor().Seek(key)
	return value, bytes.Equal(k, key)
}
