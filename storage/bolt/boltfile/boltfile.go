// Package boltfile uses a bbolt file that may be damaged. Judge gives the one verdict on a file that cannot be used: it is
// damaged, another program's, too large for a 32-bit program, or on a disk that cannot serve it. Of the keys and values, the
// package knows only the buckets by which a store and a journal are recognized.
//
// bbolt trusts its pages. On a damaged one it panics, follows branches in a circle until it has used all memory, or puts
// a key where nobody finds it. With this package, each of these is an error that wraps storage.ErrDamaged. A file
// without a list of free pages must pass pages.File.Verify before it is opened for writing, because bbolt then reads
// all of it in a goroutine of its own.
//
// This package, package pages and those below storage/bolt/internal rely on these details of bbolt. Check them when
// you upgrade it:
//
//   - The file has format 2, with pages of 4096 bytes in little-endian order.
//   - The top of a file has only buckets. A new file has none, and its last commit is number 1.
//   - Open returns the errors of flock and mmap without a path. It drops those of its first reads, and says "file size too
//     small" of a file with less than two pages. It keeps the size in an int, and maps 2 GiB for a file above 1 GiB.
//   - DB.Info returns the address at which the file is mapped, and a mapping stays until its transactions end.
//   - Bucket.Root is the page of a bucket on the disk, also after writes in the transaction, and 0 for an inline one.
//   - A search takes the last key of a branch that is not after the key. A cursor goes from one leaf to the next by
//     the first or last elements of the branches. A deletion joins a page only with those beside it.
//   - A page has as much overflow as its content needs, or one page more.
//   - Open scans no file that has a list of free pages. The array and the map write the same list.
//   - Open locks the descriptor that OpenFile returns. Close unlocks through that *os.File, and unmaps even if it is closed.
//   - A transaction begins by reading the first two pages while it holds locks, and by calling Logger.Debugf.
//   - Goroutines can share a transaction that only reads. A commit maps the file anew only beyond the field datasz of its
//     DB, and never beyond MaxSize.
//   - TxStats.GetNodeCount is above zero once a transaction has written anything.
//   - A failed commit calls Logger.Errorf with the error before it scans the file. Tx.Rollback does not scan it.
//
// This package is a part of the program holdmail. To run a relay, begin with
// [github.com/holdmail/holdmail/appliance].
package boltfile

import (
	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// Open is like bbolt.Open for a file that only its owner can read. It replaces the Logger of o.
func Open(path string, o bbolt.Options) (*bbolt.DB, error) {
	db, _, err := guard.Open(path, o)
	return db, err
}

// View is like bbolt's View. It returns an error if the file is damaged.
func View(db *bbolt.DB, fn func(*bbolt.Tx) error) error {
	return guard.Do(func() error { return db.View(fn) })
}

// Update is like bbolt's Update. It returns an error if the file is damaged. If Open has opened db, bbolt does not scan
// a damaged file after a failed write.
func Update(db *bbolt.DB, fn func(*bbolt.Tx) error) error {
	return guard.Do(func() error {
		tx, err := db.Begin(true)
		if err != nil {
			return err
		}
		defer tx.Rollback() // fails after the commit
		if err := fn(tx); err != nil {
			return err
		}
		return tx.Commit()
	})
}
