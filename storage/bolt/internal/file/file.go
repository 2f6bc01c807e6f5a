package file

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"sync"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/pagecache"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// Options configure an open file.
type Options struct {
	Clock storage.Clock
	// DiskFloor is how many bytes of the disk's free space tasks with Pages leave to others.
	DiskFloor int64
	// DiskTimeout, if not 0, is how long the disk may take for a commit. Callers then get storage.ErrNotAnswering until
	// it answers again.
	DiskTimeout time.Duration
	// Log receives warnings about the disk; nil discards them.
	Log *slog.Logger

	Tuning
}

// Tuning has what a relay leaves at zero, which stands for the usual value.
type Tuning struct {
	RedoBytes     int           // the length of the redo log, or NoRedo
	RedoPause     time.Duration // the least time from the end of a log to the next
	RepairPause   time.Duration // the time between two attempts to open the file again
	MaxMappedCopy int64         // the most bytes of a copy that is not streamed
	MaxArrayBytes int64         // the largest file for which bbolt keeps the free pages in an array

	OpenFile  func(name string, flag int, mode os.FileMode) (*os.File, error) // opens the file for writing
	Compacted func(from, to *bbolt.DB)                                        // is called before a new file takes the place of the old one
}

// NoRedo is the Tuning.RedoBytes of a file that commits each batch.
const NoRedo = -1

func (o Options) withDefaults() Options {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.RedoBytes = cmp.Or(o.RedoBytes, usualRedoBytes)
	o.RedoPause = cmp.Or(o.RedoPause, redoPause)
	o.RepairPause = cmp.Or(o.RepairPause, repairPause)
	o.MaxMappedCopy = cmp.Or(o.MaxMappedCopy, maxMappedCopy())
	o.MaxArrayBytes = cmp.Or(o.MaxArrayBytes, maxArrayBytes)
	return o
}

// File is the open file of a store. It is safe for concurrent use.
type File struct {
	// Age is the store's clock, which each change saves in the head.
	Age *age.Clock
	// IsAgeKnown reports whether Age includes the time for which the file was closed.
	IsAgeKnown bool
	// Damages has what the file and the tables have found damaged since the start.
	Damages Damages

	opts     Options
	path     string   // the path as it was given, because the process may lack access to the folders above a relative one
	absolute string   // where commits look for the file, also after a change of the working directory
	memory   *os.File // the file of OpenMemory, which has its path only while it is open
	secret   []byte
	tables   Tables
	writer   *writer
	copying  chan struct{} // has room for one copier of the file

	replacing sync.RWMutex         // held by each reader; guards db against replaceFile
	db        *bbolt.DB            // the leader of the writer may use it without replacing
	dbFile    *os.File             // the descriptor with which db holds the lock; used by the leader only
	first     pagecache.FirstPages // the meta pages of db; guarded like db
	durable   layered.Durable      // what readers see of db, with the changes in the redo log
	redo      *liveRedo            // nil if the file has no redo log; used by the leader only
}

// Path returns the path with which the file was opened.
func (f *File) Path() string { return f.path }

// Secret returns the random bytes that all copies of the store have, and no other store.
func (f *File) Secret() [ids.SecretBytes]byte { return [ids.SecretBytes]byte(f.secret) }

// Space returns the size and the free space of the file.
func (f *File) Space() *diskspace.Space { return f.writer.space }

// Do commits t, alone or with other tasks. Once it returns nil, the change is on the disk. It returns the error of t.Run,
// storage.ErrDiskFull if the file has no room for t.Pages, and storage.ErrDamaged if t needs a damaged page.
//
// After storage.ErrReopening or storage.ErrNotAnswering the change may be on the disk or not, but never in part. Within
// storage.FollowThrough, Do goes on to find out which.
//
// If ctx ends before the commit begins, t does not run. Later Do waits for the disk even if ctx ends, because the outcome
// would be unknown otherwise.
func (f *File) Do(ctx context.Context, t Task) error { return f.writer.do(ctx, &task{Task: t}) }

// WriteFailures returns the number of failed writes and failed repairs, and the time of the last one.
func (f *File) WriteFailures() (total int, last time.Time) { return f.writer.failures.summary() }
