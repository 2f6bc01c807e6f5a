package boltfile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"

	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// Use is what a file was opened as. It decides what the file must contain, and the remedies.
type Use int

// The uses of a file.
const (
	Store   Use = iota // the database in a data folder
	Copy               // a database that the user has named, such as a backup
	Journal            // the journal of holdmail pull
)

// Fault is what keeps a file from being used.
type Fault int

// The faults of a file.
const (
	Damaged  Fault = iota + 1 // the disk delivers the file, which is not whole
	Foreign                   // the file shows that it was written for something else
	BadDisk                   // the disk cannot serve the file, which may be whole
	TooLarge                  // the file may be whole, but a 32-bit program cannot map it
)

// Verdict is an error that says why a file cannot be used, and what to do.
type Verdict struct {
	Fault    Fault
	Evidence string
	Remedy   string
	Lasting  bool // another try cannot help

	causes []error
}

// Error returns the evidence and the remedy.
func (v *Verdict) Error() string { return v.Evidence + ": " + v.Remedy }

// Unwrap returns storage.ErrDamaged, pages.ErrForeign or the disk's error, and then the error that was judged, unless
// the verdict contradicts it.
func (v *Verdict) Unwrap() []error { return v.causes }

// Judge returns a *Verdict on the file at path, whose use has failed with cause. It returns cause itself if that is nil,
// has a verdict, or says nothing about the file or its disk. A caller that misses a bucket passes storage.ErrDamaged.
//
// Judge may read the whole file, and never changes it.
func Judge(ctx context.Context, path string, use Use, cause error) error {
	if _, judged := errors.AsType[*Verdict](cause); judged || cause == nil {
		return cause
	}
	if v := use.judgeDisk(cause); v != nil {
		return v
	}
	_, tooLarge := errors.AsType[guard.TooLarge](cause)
	if !errors.Is(cause, storage.ErrDamaged) && !isUnclear(cause) && !tooLarge {
		return cause
	}
	found, err := examine(ctx, path, use, isUnclear(cause))
	if v := use.judgeDisk(err); v != nil {
		v.Lasting, v.causes = true, append(v.causes, cause)
		return v
	}
	if err != nil {
		return err
	}
	return use.judgeContent(path, found, cause)
}

// isUnclear reports whether an error may stem from the content of a file as well as from its disk. bbolt drops the errors
// of its first reads, and a fault in a mapped page has none.
func isUnclear(err error) bool {
	return errors.Is(err, storage.ErrDamaged) && errors.Is(err, storage.ErrUnavailable) ||
		isAny(err, pages.ErrForeign, berrors.ErrInvalid, berrors.ErrVersionMismatch, berrors.ErrChecksum) ||
		strings.Contains(err.Error(), "file size too small")
}

func isAny(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// judgeContent returns the verdict on a file that the disk has delivered.
func (u Use) judgeContent(path string, found findings, cause error) *Verdict {
	size, tooLarge := errors.AsType[guard.TooLarge](cause)
	switch {
	case found.foreign != "":
		v := &Verdict{Foreign, found.foreign, u.foreignRemedy(), true, []error{pages.ErrForeign}}
		if !errors.Is(cause, storage.ErrDamaged) {
			v.causes = append(v.causes, cause)
		}
		return v
	case tooLarge:
		return &Verdict{TooLarge, size.Error(), u.tooLargeRemedy(), true, []error{cause}}
	case found.damage == "" && isUnclear(cause): // plain reads show a whole file
		if lack := checkInPlace(path); lack != nil {
			return &Verdict{BadDisk, lack.Error(), u.otherDiskRemedy(), true, []error{lack, cause}}
		}
		return &Verdict{BadDisk, "the disk has failed to deliver a part of the file, and delivers it now", u.failingDiskRemedy(), false, []error{syscall.EIO, cause}}
	case found.damage == "":
		found.damage = withoutVerdict(cause)
	}
	evidence := fmt.Sprintf("the %s is damaged: %s", u.noun(), found.damage)
	if u != Journal && found.remains {
		evidence += " (" + damageCauses + ")"
	}
	return &Verdict{Damaged, evidence, u.damageRemedy(found), true, []error{storage.ErrDamaged, cause}}
}

// damageCauses names the usual causes of a damaged store. Its content does not show which one applies.
const damageCauses = "possible causes: a failing disk, or a copy made while the relay was running"

// withoutVerdict returns the text of an error without the words of storage.ErrDamaged, in one line.
func withoutVerdict(err error) string {
	return strings.NewReplacer(": "+storage.ErrDamaged.Error(), "", "\n", "; ").Replace(err.Error())
}

// judgeDisk returns the verdict on an error with which the system blames the disk, or nil.
func (u Use) judgeDisk(err error) *Verdict {
	if err == nil {
		return nil
	}
	said := err // the error without the callers' conclusions
	call, named := errors.AsType[*fs.PathError](err)
	if named {
		said = call
	}
	verdict := func(evidence, remedy string, lasting bool) *Verdict {
		return &Verdict{BadDisk, evidence + " (" + withoutVerdict(said) + ")", remedy, lasting, []error{said, err}}
	}
	switch {
	case errors.Is(err, syscall.EROFS):
		return verdict("the disk is mounted read-only", "a disk error may have caused that; see "+systemLog+", and mount it for writing", true)
	case durable.IsFull(err), strings.HasPrefix(err.Error(), "truncate: "): // on Windows bbolt grows the file, and keeps only the text of the cause
		return verdict("the disk is full", "free some space on it, and try again", false)
	case errors.Is(err, storage.ErrDiskFull):
		return &Verdict{BadDisk, err.Error(), "free some space on it, and try again", false, []error{err}}
	case isAny(err, syscall.ENOLCK, filelock.ErrUnsupported): // the lock service of a network disk may come back
		return verdict("the disk cannot lock files", u.otherDiskRemedy(), false)
	case !named && errors.Is(err, syscall.ENODEV): // bbolt does not name the call for mmap and flock
		return verdict("the disk cannot map files into memory", u.otherDiskRemedy(), true)
	case !named && errors.Is(err, errors.ErrUnsupported):
		return verdict("the disk cannot lock files, or map them into memory", u.otherDiskRemedy(), false)
	case isAny(err, syscall.EIO, syscall.ENODEV, syscall.ENXIO, syscall.ESTALE, syscall.ENOTCONN), isUnreadable(err):
		return verdict("the disk fails", u.failingDiskRemedy(), isUnreadable(err))
	}
	return nil
}

// isUnreadable reports whether the system has refused to read a page, in whichever words.
func isUnreadable(err error) bool {
	_, bySystem := errors.AsType[syscall.Errno](err)
	return bySystem && errors.Is(err, storage.ErrDamaged)
}

func (u Use) noun() string {
	if u == Journal {
		return "journal"
	}
	return "store"
}

// damageRemedy advises salvage only if it has something to read.
func (u Use) damageRemedy(found findings) string {
	result, instead := "restore the result, or restore a backup", "restore a backup, or move the file away to start a new store"
	if u == Copy {
		result, instead = "use the result, or take another backup", "take another backup"
	}
	switch {
	case u == Journal:
		return "move the file away, and holdmail pull creates a new one, without the deliveries that wait in this one"
	case found.remains:
		return `copy what can be read with "holdmail salvage" and ` + result
	case found.isBolt:
		return `nothing is left for "holdmail salvage", so ` + instead
	}
	return instead
}

func (u Use) foreignRemedy() string {
	switch u {
	case Journal:
		return "name another folder with --state or HOLDMAIL_PULL_STATE"
	case Copy:
		return "name the file holdmail.db of a relay, or a backup of it"
	}
	return "name another data folder (HOLDMAIL_DATA), or give this file another name"
}

// tooLargeRemedy advises salvage, because it reads a file without mapping it, and leaves out the free space.
func (u Use) tooLargeRemedy() string {
	const salvage = `copy its mail with "holdmail salvage" into a new file, which may be small enough`
	switch u {
	case Journal:
		return "use its folder with a 64-bit holdmail, which hands over the deliveries that wait in it"
	case Copy:
		return "use it on a 64-bit system, or " + salvage
	}
	return "use it on a 64-bit system, or " + salvage + ", and restore that"
}

func (u Use) otherDiskRemedy() string {
	switch u {
	case Journal:
		return "move its folder to a local disk, and name it with --state or HOLDMAIL_PULL_STATE"
	case Copy:
		return "use a folder on a local disk, for example with ext4"
	}
	return `move the data folder to a local disk, for example with ext4, by "holdmail setup --data" or HOLDMAIL_DATA`
}

func (u Use) failingDiskRemedy() string {
	check := "see " + systemLog + ", check the disk's cable and power, and try again; if it still fails, "
	switch u {
	case Journal:
		return check + "name a folder on another disk with --state or HOLDMAIL_PULL_STATE, and copy the file there if that is possible"
	case Copy:
		return check + `use another disk or another backup; of a database, "holdmail salvage" copies what can be read`
	}
	return check + `"holdmail salvage" copies what can be read to another disk`
}
