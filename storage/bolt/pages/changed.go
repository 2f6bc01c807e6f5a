package pages

import (
	"bytes"
	"context"

	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
)

// With returns t with changes that are not in its pages. Walk and Find show them, also where the pages are damaged.
func (t Tree) With(changes *overlay.Layer) Tree {
	if n, ok := changes.Sequence(); ok {
		t.Sequence = n
	}
	t.changes = changes
	return t
}

// findChanged is Find for a key that has changed.
func (f *File) findChanged(t Tree, item *overlay.Item) (e Element, ok bool) {
	if item.Inner == nil {
		return Element{Key: item.Key, Value: item.Value}, !item.IsRemoved()
	}
	var inner Tree // Walk reports it as damaged, unless the changes have created the bucket
	if !item.Inner.IsNew() {
		if below, _, _, _ := f.Find(t.With(nil), item.Key); below.Bucket != nil {
			inner = *below.Bucket
		}
	}
	return Element{Key: item.Key, Bucket: new(inner.With(item.Inner))}, true
}

// walkChanged is Walk for a tree with changes.
func (f *File) walkChanged(ctx context.Context, t Tree, v Visitor) error {
	items := t.changes.Items()
	upTo := func(key []byte) error { // nil means the end
		for ; len(items) > 0 && (key == nil || bytes.Compare(items[0].Key, key) <= 0); items = items[1:] {
			if e, ok := f.findChanged(t, items[0]); ok {
				if err := v.Element(e); err != nil {
					return err
				}
			}
		}
		return nil
	}
	if t.changes.IsNew() {
		return upTo(nil)
	}
	err := f.Walk(ctx, t.With(nil), Visitor{Damaged: v.Damaged, Element: func(e Element) error {
		if err := upTo(e.Key); err != nil || t.changes.Find(e.Key) != nil {
			return err
		}
		return v.Element(e)
	}})
	if err != nil {
		return err
	}
	return upTo(nil)
}
