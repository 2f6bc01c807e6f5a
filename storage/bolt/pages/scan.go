package pages

import (
	"context"

	"github.com/holdmail/holdmail/storage"
)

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

// FindRoot returns the root with a bucket of that name for which newest returns the highest number. It is for
// files whose first two pages, or the roots that they lead to, are damaged.
//
// Deprecated: Use Scan, with which a caller can compare all buckets of the roots.
func (f *File) FindRoot(ctx context.Context, name string, newest func(Tree) uint64) (root Tree, err error) {
	found := uint64(0)
	err = f.Scan(ctx, func(id ID, all []Element) error {
		for _, e := range all {
			if string(e.Key) != name || e.Bucket == nil {
				continue
			}
			if n := newest(*e.Bucket); n > found {
				root, found = At(id), n
			}
		}
		return nil
	})
	if err == nil && found == 0 {
		err = storage.ErrDamaged
	}
	return root, err
}
