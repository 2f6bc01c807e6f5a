// Package changes remembers which keys of a bbolt file were changed, within a limit on memory.
//
// It does not know the values, nor what happens with the keys.
package changes

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Set is the keys that commits have changed since a moment. A compaction copies them again.
// Only the leader of the writer adds keys.
type Set struct {
	trees []string
	keys  map[Key]struct{}
	lost  bool
}

// Key is a key in the bucket with a name.
type Key struct{ Tree, Key string }

// maxChanges limits the memory of a Set to about 5 MB.
const maxChanges = 1 << 15

// New returns an empty set for the buckets with these names.
func New(trees ...string) *Set { return &Set{trees: trees, keys: map[Key]struct{}{}} }

// Add records a key of any bucket, if it matters to the buckets of the set.
func (c *Set) Add(tree, key []byte) {
	isInTree := slices.Contains(c.trees, string(tree))
	switch {
	case c.lost:
	case isInTree && len(c.keys) < maxChanges:
		c.keys[Key{string(tree), string(key)}] = struct{}{}
	case isInTree || slices.Contains(c.trees, string(key)):
		c.keys, c.lost = nil, true
	}
}

// Sorted returns the keys in the order of the file.
func (c *Set) Sorted() []Key {
	return slices.SortedFunc(maps.Keys(c.keys), func(a, b Key) int {
		return cmp.Or(strings.Compare(a.Tree, b.Tree), strings.Compare(a.Key, b.Key))
	})
}

// Len returns the number of keys.
func (c *Set) Len() int { return len(c.keys) }

// Lost reports whether there were too many keys to remember, or a whole bucket was replaced. The set is then empty.
func (c *Set) Lost() bool { return c.lost }
