package file

import (
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Tables are what the file contains. Only one of their methods, or of a Work, runs at a time.
type Tables interface {
	// Begin begins the work of one batch of tasks. With upkeep, the tasks may also remove what has expired. The file
	// turns upkeep off, until it is closed, if that alone keeps tasks away from a damaged page.
	Begin(tx *layered.Tx, upkeep bool) (Work, error)

	// IsRefusal reports whether the error of a task leaves the rest of its batch alone: see Task.
	IsRefusal(err error) bool

	// Reload comes after a failed write. The commit that has failed may be in tx or not, so Reload must drop all that the
	// tables remember of earlier transactions.
	Reload(tx *layered.Tx)
}

// Work is the part of the tables in one transaction.
type Work interface {
	// MakeRoom frees pages by removing what has expired, and reports whether there was any. The file calls it on a full
	// disk, in a transaction without tasks. It must change no more than a task without Pages may.
	MakeRoom() (freed bool, err error)

	// Finish writes what the tables have kept in memory. It comes after the last task, if any task has changed a key.
	Finish() error

	// End comes last, before any caller is answered. isKept reports whether the file is as the tasks have left it. If not,
	// the tables must forget what the tasks have done.
	End(isKept bool)
}

// Task is one caller's change. It shares a transaction with the tasks of others, and sees their changes.
type Task struct {
	// Run makes the change. It may run several times, each in a new transaction, and only the last run counts. So it must
	// set its results anew, and leave other effects to Tx.OnDurable, which has no effect if the batch changes nothing.
	// It must not wait for the file.
	//
	// A refusal (see Tables.IsRefusal) does not end the transaction, so all that Run has written before it is committed.
	// After any other error, or a panic on a damaged page, nothing of Run is kept, and the other tasks of the batch run
	// again. A page that the disk cannot deliver fails the whole batch, as a failed write does.
	Run func(*layered.Tx, Work) error

	// Bytes is the length of the values that it adds. A batch of few bytes takes one sync instead of two.
	Bytes int

	// Pages is how many free pages it needs, as an estimate. A task without Pages may use the space that the file keeps
	// for removals. It therefore works on a full disk, and must change no more than about 64 records.
	Pages int64

	// IsBookkeeping means that an idle store has such tasks too, so they are no reason to create a redo log.
	IsBookkeeping bool
}
