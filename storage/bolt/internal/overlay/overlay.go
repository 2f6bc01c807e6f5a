// Package overlay keeps changes to nested buckets of sorted keys in memory, and encodes them for a log.
//
// It knows neither bbolt nor what the keys mean.
package overlay

import (
	"bytes"
	"slices"
)

// Layer is the changes to one bucket, and to those in it. A nil Layer has none. It never changes once its Batch has ended.
type Layer struct {
	items       []*Item // sorted
	sequence    uint64
	hasSequence bool
	isNew       bool
	batch       *identity // the batch that may change it
}

// Item is a key with a value, with a bucket, or with neither if it is removed.
type Item struct {
	Key, Value []byte
	Inner      *Layer
}

// IsRemoved reports whether the key is removed.
func (i *Item) IsRemoved() bool { return i.Value == nil && i.Inner == nil }

// Path is the name of a bucket, after the names of the buckets that contain it. It is empty for the top.
type Path [][]byte

// IsNew reports whether the bucket was created, so that it has nothing but these changes.
func (l *Layer) IsNew() bool { return l != nil && l.isNew }

// Sequence returns the sequence of the bucket; ok is false if that has not changed.
func (l *Layer) Sequence() (n uint64, ok bool) {
	if l == nil {
		return 0, false
	}
	return l.sequence, l.hasSequence
}

// Items returns the changed keys in their order. The caller must not change them.
func (l *Layer) Items() []*Item {
	if l == nil {
		return nil
	}
	return l.items
}

// Search returns the place of a key in Items, or where it would be.
func (l *Layer) Search(key []byte) (i int, found bool) {
	return slices.BinarySearchFunc(l.Items(), key, func(item *Item, key []byte) int { return bytes.Compare(item.Key, key) })
}

// Find returns the change to a key, or nil.
func (l *Layer) Find(key []byte) *Item {
	if i, found := l.Search(key); found {
		return l.items[i]
	}
	return nil
}

// At returns the changes to a bucket in l.
func (l *Layer) At(p Path) *Layer {
	for _, name := range p {
		item := l.Find(name)
		if item == nil {
			return nil
		}
		l = item.Inner
	}
	return l
}

func (l *Layer) set(item *Item) {
	i, found := l.Search(item.Key)
	if found {
		l.items[i] = item
	} else {
		l.items = slices.Insert(l.items, i, item)
	}
}
