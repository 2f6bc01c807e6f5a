package diskspace

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
)

// Failure means that the file cannot grow because its disk has failed. The file is as it was. It wraps storage.ErrBroken.
type Failure struct{ Cause error }

func (f Failure) Error() string { return "the database file cannot grow: " + f.Cause.Error() }

// Unwrap returns storage.ErrBroken and the cause.
func (f Failure) Unwrap() []error { return []error{storage.ErrBroken, f.Cause} }

// refusal is an allocation that did not work although the disk seemed to have room, as at a quota.
type refusal struct {
	bytes int64
	err   error // storage.ErrDiskFull, or a Failure
}

// refuse records why an allocation did not work, and returns the verdict on the disk: full or failed.
func (d *Space) refuse(bytes int64, cause error) error {
	r := &refusal{bytes, Failure{cause}}
	for _, shortage := range []error{unix.ENOSPC, unix.EDQUOT, unix.EFBIG, unix.ENOMEM} {
		if errors.Is(cause, shortage) {
			r.err = storage.ErrDiskFull
		}
	}
	d.refused.Store(r)
	return r.err
}

// failure returns the Failure of the last allocation, or nil.
func (d *Space) failure() error {
	if r := d.refused.Load(); r != nil && !errors.Is(r.err, storage.ErrDiskFull) {
		return r.err
	}
	return nil
}

// Test brings the result of Ready up to date. Only an allocation shows a quota, or that a failure has passed.
func (d *Space) Test(need int64) {
	if size := d.size.Load(); d.failure() != nil {
		d.refused.Store(nil) // the disk may now be full instead
		need = max(need, size+1-d.used.Load()-reserveBytes)
	}
	_ = d.Grow(need) // Ready returns the reason
}
