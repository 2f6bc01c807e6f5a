package boltfile

import "github.com/holdmail/holdmail/storage/bolt/pages"

// These methods copy the pages that a later commit will read. They copy nothing of a bucket that is inside a page, or
// does not exist.

// CopyPath is pages.Copies.AddPath for a key of t.
func (t Tree) CopyPath(to *pages.Copies, key []byte, isRemoved bool) error {
	return t.copy(func(file []byte, root pages.ID) error { return to.AddPath(file, root, key, isRemoved) })
}

// CopyRoot is pages.Copies.AddRoot for t.
func (t Tree) CopyRoot(to *pages.Copies) error { return t.copy(to.AddRoot) }

// CopyToFree is pages.Copies.AddToFree for t.
func (t Tree) CopyToFree(to *pages.Copies) error { return t.copy(to.AddToFree) }

func (t Tree) copy(add func(file []byte, root pages.ID) error) error {
	if !t.Exists() || t.Root() == 0 {
		return nil
	}
	return add(mapped(t.Tx()), pages.ID(t.Root()))
}
