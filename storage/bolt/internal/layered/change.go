package layered

import (
	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// A transaction that collects refuses all that bbolt would refuse, because the commit comes after the answer.

// elementBytes is what bbolt adds to each key.
const elementBytes = 16

// SetSequence sets the sequence of the bucket.
func (t Tree) SetSequence(n uint64) error {
	t.tx.wrote = true
	if !t.tx.Collects() {
		return t.writing(func() error { return t.file.SetSequence(n) })
	}
	t.copyParents()
	t.copied(t.file.CopyRoot(t.tx.over.copies))
	t.tx.batch.SetSequence(t.path, n)
	return nil
}

// Put sets the value of a key.
func (t Tree) Put(key, value []byte) error {
	t.willChange(key)
	if !t.tx.Collects() {
		return t.writing(func() error { return t.file.Put(key, value) })
	}
	if err := checkKey(key); err != nil {
		return err
	}
	if t.kindOf(key) == aBucket {
		return berrors.ErrIncompatibleValue
	}
	t.prepare(key, false)
	t.tx.over.addedBytes += int64(elementBytes + len(key) + len(value))
	t.tx.batch.Put(t.path, key, value)
	return nil
}

// CreateBucket creates a bucket in t.
func (t Tree) CreateBucket(key []byte) (Tree, error) {
	t.willChange(key)
	if !t.tx.Collects() {
		err := t.writing(func() error { _, err := t.file.CreateBucket(key); return err })
		return t.Bucket(key), err
	}
	if err := checkKey(key); err != nil {
		return Tree{}, err
	}
	switch t.kindOf(key) {
	case aBucket:
		return Tree{}, berrors.ErrBucketExists
	case aValue:
		return Tree{}, berrors.ErrIncompatibleValue
	}
	t.prepare(key, false)
	t.tx.over.addedBytes += int64(elementBytes + len(key) + pages.Size/4) // it begins a page of its own
	t.tx.batch.Create(t.path, key)
	return t.Bucket(key), nil
}

// CreateBucketIfNotExists returns a bucket in t, which it creates if necessary.
func (t Tree) CreateBucketIfNotExists(key []byte) (Tree, error) {
	if inner := t.Bucket(key); inner.Exists() {
		return inner, nil
	}
	return t.CreateBucket(key)
}

// Delete removes a value, if there is one.
func (t Tree) Delete(key []byte) error {
	t.willChange(key)
	if !t.tx.Collects() {
		return t.writing(func() error { return t.file.Delete(key) })
	}
	switch t.kindOf(key) {
	case aBucket:
		return berrors.ErrIncompatibleValue
	case aValue:
		t.remove(key)
	}
	return nil
}

// DeleteBucket frees all pages of a bucket, which the caller has read before.
func (t Tree) DeleteBucket(key []byte) error {
	t.willChange(key)
	if !t.tx.Collects() {
		return t.writing(func() error { return t.file.DeleteBucket(key) })
	}
	switch t.kindOf(key) {
	case nothing:
		return berrors.ErrBucketNotFound
	case aValue:
		return berrors.ErrIncompatibleValue
	}
	t.copied(t.Bucket(key).CopyToFree(t.tx.over.copies))
	t.remove(key)
	return nil
}

func (t Tree) remove(key []byte) {
	isInFile := t.kindInFile(key) != nothing
	t.prepare(key, isInFile)
	t.tx.batch.Remove(t.path, key, isInFile)
}

func (t Tree) willChange(key []byte) {
	t.tx.wrote = true
	if t.tx.WillChange != nil {
		t.tx.WillChange(t.Name(), key)
	}
}

// writing calls write if the transaction writes to the file.
func (t Tree) writing(write func() error) error {
	if !t.tx.bolt.Writable() {
		return berrors.ErrTxNotWritable
	}
	return write()
}

func checkKey(key []byte) error {
	switch {
	case len(key) == 0:
		return berrors.ErrKeyRequired
	case len(key) > bbolt.MaxKeySize:
		return berrors.ErrKeyTooLarge
	}
	return nil
}

// kind is what a key has.
type kind int

const (
	nothing kind = iota
	aValue
	aBucket
)

func (t Tree) kindOf(key []byte) kind {
	switch item := t.changes().Find(key); {
	case item == nil:
		return t.kindInFile(key)
	case item.Inner != nil:
		return aBucket
	case item.Value != nil:
		return aValue
	}
	return nothing
}

func (t Tree) kindInFile(key []byte) kind {
	if !t.file.Exists() {
		return nothing
	}
	switch isValue, isBucket := t.file.Has(key); {
	case isValue:
		return aValue
	case isBucket:
		return aBucket
	}
	return nothing
}

// prepare checks and copies the pages that a commit will need for a change to a key.
func (t Tree) prepare(key []byte, isRemoved bool) {
	if isPrepared := !isRemoved && t.changes().Find(key) != nil; isPrepared || !t.file.Exists() {
		return
	}
	t.copyParents()
	if t.file.CopyPath(t.tx.over.copies, key, isRemoved) != nil {
		t.file.CheckChange(key)
		t.tx.NeedCommit()
	}
}

// CopyToFree copies what bbolt reads of t when it deletes t. It returns an error if that is more than one leaf.
func (t Tree) CopyToFree(to *pages.Copies) error { return t.file.CopyToFree(to) }

// copyParents copies the pages that lead to t, before its first change.
func (t Tree) copyParents() {
	if t.changes() != nil {
		return
	}
	parent := t.tx.Top()
	for _, name := range t.path {
		t.copied(parent.file.CopyPath(t.tx.over.copies, name, false))
		parent = parent.Bucket(name)
	}
}

// copied takes the result of copying pages. Without the copies, only a commit can promise the change.
func (t Tree) copied(err error) {
	if err != nil {
		t.tx.NeedCommit()
	}
}
