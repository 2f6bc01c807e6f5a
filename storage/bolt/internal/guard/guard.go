// Package guard turns the panics and faults of bbolt into errors, and keeps bbolt from scanning a damaged file. Package
// boltfile lists what it assumes of bbolt.
//
// It does not know what the file contains.
package guard

import (
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/holdmail/holdmail/storage"
)

// Do calls fn, and returns an error if the file is damaged or cannot be read.
func Do(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer Recover(&err)
	return fn()
}

// errUnreadable is damage that may be gone when the disk is back.
var errUnreadable = fmt.Errorf("%w: the disk cannot read a part of the file, or the file is truncated: %w", storage.ErrUnavailable, storage.ErrDamaged)

// Recover is deferred and turns a panic into an error. bbolt panics when a file is damaged, and
// reading a mapped page that the disk cannot deliver is a fault.
func Recover(err *error) { Explain(recover(), err) }

// Explain sets *err to the error for what recover has returned, unless that is nil.
func Explain(panicked any, err *error) {
	switch p := panicked.(type) {
	case nil:
	case diskError:
		*err = p.error
	case interface{ Addr() uintptr }: // a fault
		*err = errUnreadable
	default:
		*err = fmt.Errorf("%w: %s", ErrPage, strings.TrimSuffix(fmt.Sprint(panicked), ": "+storage.ErrDamaged.Error()))
	}
}

// ErrPage means that bbolt cannot read a page of the file.
var ErrPage = fmt.Errorf("a page cannot be read: %w", storage.ErrDamaged)
