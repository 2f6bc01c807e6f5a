package pages

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sort"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
)

// Tree is a bucket: a tree of pages with sorted keys.
type Tree struct {
	Sequence uint64
	root     ID
	inline   []byte // a leaf inside the value of another page; nil if there is a root
	changes  *overlay.Layer
}

// maxDepth is how many branches are above a leaf at most. bbolt has more than one key in each.
const maxDepth = 64

// At returns the tree with this root.
func At(root ID) Tree { return Tree{root: root} }

// Missing reports whether t is the zero Tree.
func (t Tree) Missing() bool { return t.root == 0 && t.inline == nil && t.changes == nil }

// Visitor receives what Walk finds. An error of its functions ends the walk.
type Visitor struct {
	// Element is called for each key, in order. What it gets is valid until it returns.
	Element func(Element) error
	// Damaged is called for each part of the tree that cannot be read. Its keys are from from up to, but
	// without, to. Nil means that there is no limit.
	Damaged func(from, to []byte, err error) error
}

// Walk reads a tree. It does not enter the buckets in it.
func (f *File) Walk(ctx context.Context, t Tree, v Visitor) error {
	if t.changes != nil {
		return f.walkChanged(ctx, t, v)
	}
	if t.inline != nil {
		p, err := decodePage(t.inline)
		if err != nil || !p.leaf {
			return v.Damaged(nil, nil, errors.Join(err, fmt.Errorf("a small bucket: %w", storage.ErrDamaged)))
		}
		if err := p.reportMissing(nil, nil, v); err != nil {
			return err
		}
		return p.elements(v)
	}
	return f.walk(ctx, t.root, nil, nil, maxDepth, v)
}

func (f *File) walk(ctx context.Context, id ID, from, to []byte, depth int, v Visitor) error {
	if err := ctx.Err(); err != nil {
		return context.Cause(ctx)
	}
	p, err := f.read(id)
	if err == nil {
		err = p.between(id, from, to)
	}
	if err == nil && depth == 0 {
		err = fmt.Errorf("page %d is too deep: %w", id, storage.ErrDamaged)
	}
	if err == nil {
		err = f.see(id, p.run)
	}
	if err != nil {
		return v.Damaged(from, to, err)
	}
	if err := p.reportMissing(from, to, v); err != nil {
		return err
	}
	if p.leaf {
		return p.elements(v)
	}
	for i := range p.count {
		end := to
		if i+1 < p.count {
			end = p.key(i + 1)
		}
		if err := f.walk(ctx, p.child(i), p.key(i), end, depth-1, v); err != nil {
			return err
		}
	}
	return nil
}

// reportMissing tells v if keys of a page are missing or cut. The others can still be read.
func (p page) reportMissing(from, to []byte, v Visitor) error {
	if p.isPacked() {
		return nil
	}
	return v.Damaged(from, to, fmt.Errorf("page %d has lost keys: %w", binary.LittleEndian.Uint64(p.bytes), storage.ErrDamaged))
}

// between returns an error if a key of the page is not in its part of the tree.
func (p page) between(id ID, from, to []byte) error {
	if p.count == 0 || bytes.Compare(p.key(0), from) >= 0 && (to == nil || bytes.Compare(p.key(p.count-1), to) < 0) {
		return nil
	}
	return fmt.Errorf("page %d has keys of another: %w", id, storage.ErrDamaged)
}

func (p page) elements(v Visitor) error {
	for i := range p.count {
		e, err := p.element(i)
		if err != nil {
			err = v.Damaged(e.Key, append(bytes.Clone(e.Key), 0), err)
		} else {
			err = v.Element(e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Find returns the element with a key; ok is false if the tree does not have it. It returns
// storage.ErrDamaged if a page on the way is damaged. Behind is then the first key after the damaged part, or
// nil if there is none.
func (f *File) Find(t Tree, key []byte) (e Element, ok bool, behind []byte, err error) {
	if item := t.changes.Find(key); item != nil {
		e, ok = f.findChanged(t, item)
		return e, ok, nil, nil
	}
	if t.changes.IsNew() {
		return e, false, nil, nil
	}
	p, err := page{}, error(nil)
	if t.inline != nil {
		p, err = decodePage(t.inline)
	} else {
		p, behind, err = f.leaf(t.root, key)
	}
	if err != nil {
		return e, false, behind, err
	}
	i := sort.Search(p.count, func(i int) bool { return bytes.Compare(p.key(i), key) >= 0 })
	if i == p.count || !bytes.Equal(p.key(i), key) {
		return e, false, nil, nil
	}
	e, err = p.element(i)
	return e, err == nil, append(bytes.Clone(key), 0), err
}

// Behind returns the first key of the leaf after the one for a key, even if the key's leaf is damaged, or nil at the
// end of the tree.
func (f *File) Behind(t Tree, key []byte) []byte {
	_, behind, _ := f.leaf(t.root, key)
	return behind
}

// leaf returns the leaf for a key, and the first key of the next one.
func (f *File) leaf(id ID, key []byte) (p page, behind []byte, err error) {
	var from []byte
	for range maxDepth {
		if p, err = f.read(id); err == nil {
			err = p.between(id, from, behind)
		}
		if err != nil || p.leaf {
			return p, behind, err
		}
		i := p.search(key)
		if i+1 < p.count {
			behind = bytes.Clone(p.key(i + 1))
		}
		from, id = p.key(i), p.child(i)
	}
	return p, behind, fmt.Errorf("page %d is too deep: %w", id, storage.ErrDamaged)
}

// Scan calls leaf with the elements of each leaf in the file that Walk has not read, whether a branch leads to it or
// not. Many are old versions of leaves that are in use, or of removed ones.
func (f *File) Scan(ctx context.Context, leaf func(id ID, all []Element) error) error {
	for id := ID(2); id < f.count; id++ {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if f.Seen(id) {
			continue
		}
		p, err := f.read(id)
		if err != nil || !p.leaf {
			continue
		}
		var all []Element
		err = p.elements(Visitor{
			Element: func(e Element) error { all = append(all, e); return nil },
			Damaged: func(_, _ []byte, _ error) error { return nil },
		})
		if err == nil {
			err = leaf(id, all)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
