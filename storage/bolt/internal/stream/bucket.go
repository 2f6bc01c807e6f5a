package stream

import (
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// Bucket is a bucket that is being written. Each key must come after the one before. Keys and values must stay unchanged
// until Write returns.
type Bucket struct {
	file   *file
	leaf   page      // that is being filled
	leaves []element // that are written
	twin   *Bucket   // gets the same elements, on pages of its own; may be nil
}

// Put adds a key with a value.
func (b *Bucket) Put(key, value []byte) error { return b.add(element{key: key, value: value}) }

// Nest adds a bucket, whose keys fill adds.
func (b *Bucket) Nest(key []byte, sequence uint64, fill func(*Bucket) error) error {
	inner := &Bucket{file: b.file}
	if err := fill(inner); err != nil {
		return err
	}
	if inner.isSmall() {
		return b.add(element{key: key, value: inner.leaf.appendTo(bucketHead(0, sequence), 0), bucket: true})
	}
	root, err := inner.finish()
	if err != nil {
		return err
	}
	return b.add(element{key: key, value: bucketHead(root, sequence), bucket: true})
}

// isSmall reports whether bbolt would keep the bucket inside the page above it.
func (b *Bucket) isSmall() bool {
	nests := slices.ContainsFunc(b.leaf.elements, func(e element) bool { return e.bucket })
	return b.leaves == nil && !nests && b.leaf.bytes() <= pages.Size/4
}

func (b *Bucket) add(e element) error {
	if !b.leaf.takes(e) {
		if err := b.writeLeaf(); err != nil {
			return err
		}
	}
	b.leaf.add(e)
	if b.twin != nil {
		return b.twin.add(e)
	}
	return nil
}

func (b *Bucket) writeLeaf() error {
	e, err := b.file.add(b.leaf)
	b.leaf, b.leaves = page{elements: b.leaf.elements[:0]}, append(b.leaves, e)
	return err
}

// finish writes the last leaf and all branches, and returns the root.
func (b *Bucket) finish() (root pages.ID, err error) {
	err = b.writeLeaf()
	level := b.leaves
	for len(level) > 1 && err == nil {
		level, err = b.file.addBranches(level)
	}
	return level[0].child, err
}

// addBranches adds the branches above pages. Each has at least two children, which bbolt relies on.
func (f *file) addBranches(children []element) (branches []element, err error) {
	for len(children) > 0 && err == nil {
		p := page{branch: true}
		for len(children) == 1 || len(children) > 1 && p.takes(children[0]) {
			p.add(children[0])
			children = children[1:]
		}
		var e element
		e, err = f.add(p)
		branches = append(branches, e)
	}
	return branches, err
}
