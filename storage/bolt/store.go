package bolt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskwatch"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/pagecache"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/internal/challenge"
	"github.com/holdmail/holdmail/storage/internal/ids"
	"github.com/holdmail/holdmail/storage/internal/policyroom"
)

// Options configure a store.
type Options struct {
	storage.Options

	// DiskFloor is how many bytes of the disk's free space deposits leave to others.
	DiskFloor int64
	// DiskTimeout, if not 0, is how long the disk may take for a commit. Callers then get storage.ErrNotAnswering until
	// it answers again. They must not change what they have passed, because the commit may still use it.
	DiskTimeout time.Duration
	// Log receives warnings about the disk; nil discards them.
	Log *slog.Logger
	// Start ends Open while it verifies the file, which may take minutes. Nil never does.
	Start context.Context
	// CheckPolicy, if not nil, returns an error if the document of a policy is of no use. Checks, PrepareRestore and
	// Salvage then treat the record as damaged.
	CheckPolicy func(document []byte) error

	openFile      func(string, int, os.FileMode) (*os.File, error) // tests set it to make writes fail
	compacted     func(from, to *bbolt.DB)                         // a test's hook, called before a new file takes the place of the old one
	repairPause   time.Duration                                    // only tests set it; 0 means repairPause
	redoBytes     int                                              // the length of the redo log; 0 means usualRedoBytes, and noRedo none
	maxMappedCopy int64                                            // only tests set it; 0 means maxMappedCopy()
}

// noRedo is the Options.redoBytes of a store that commits each batch.
const noRedo = -1

// Store is an open store.
type Store struct {
	opts        Options
	path        string               // the path as it was given, because the process may lack access to the folders above a relative one
	absolute    string               // where commits look for the file, also after a change of the working directory
	memory      *os.File             // the file of OpenMemory, which has its path only while it is open
	replacing   sync.RWMutex         // held by each reader; guards db against replaceFile
	db          *bbolt.DB            // the leader of the writer may use it without replacing
	dbFile      *os.File             // the descriptor with which db holds the lock; used by the leader only
	first       pagecache.FirstPages // the meta pages of db; guarded like db
	durable     layered.Durable      // what readers see of db, with the changes in the redo log
	redo        *liveRedo            // nil if the file has no redo log; used by the leader only
	names       ids.Namer
	deliveries  ids.Deliveries
	age         *age.Clock
	writer      *writer
	copying     chan struct{} // has room for one copier of the file
	challenges  *challenge.Table
	shares      atomic.Pointer[shareTotals] // the totals after the last commit
	counted     *counts                     // used by the writer only
	damages     damages
	policies    policyLedger
	noteChanges noteChanges
	evictions   policyroom.Evictions
	keepExpired bool // a damaged page is next to the expired records; used by the writer only
	// These never change while the store is open: see format.LogState.oldTTLMillis.
	oldMessageTTLMillis, oldHookTTLMillis int64
	challengeDamage                       error // the damage that Open has found in a saved challenge

	buffers   sync.Pool // *[format.PieceBytes]byte buffers for reading large bodies
	closeOnce func() error
}

// Open opens the store at path, or creates it if path does not exist. The folder must
// exist. Challenges that were live when the store was closed in order are live again, and
// are erased from the file before Open returns.
//
// Open upgrades a file that an older holdmail wrote. The older holdmail then refuses to
// open it.
//
// Open returns an error that says why if another process has the file open, or if a newer
// holdmail wrote it. For a file that is damaged, another program's, too large for a 32-bit program,
// or on a disk that cannot serve it, the error wraps a *boltfile.Verdict. The error is a *Refusal if
// another try cannot help.
func Open(path string, o Options) (*Store, error) {
	o = o.withDefaults()
	s, err := open(path, o)
	if err != nil {
		return nil, fmt.Errorf("opening the store %s: %w", path, explainRefusal(o.Start, path, err))
	}
	return s, nil
}

func (o Options) withDefaults() Options {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Start == nil {
		o.Start = context.Background()
	}
	o.maxMappedCopy = cmp.Or(o.maxMappedCopy, maxMappedCopy())
	o.redoBytes = cmp.Or(o.redoBytes, usualRedoBytes)
	o.repairPause = cmp.Or(o.repairPause, repairPause)
	return o
}

func open(path string, o Options) (*Store, error) {
	if err := create(path); err != nil {
		return nil, err
	}
	if err := inspect(o.Start, path, o.Log); err != nil {
		return nil, err
	}
	s, err := openFile(path, o)
	if err != nil {
		return nil, err
	}
	removeTemporary(path)
	return s, nil
}

// openFile opens a file that is known to be a whole store.
func openFile(path string, o Options) (_ *Store, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer guard.Recover(&err)
	absolute, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	var f *os.File
	db, err := openCurrent(path, openInto(&f, o.openFile))
	if err != nil {
		return nil, err
	}
	s := &Store{opts: o.withDefaults(), path: path, absolute: absolute, db: db, dbFile: f, challenges: challenge.New(o.Options), copying: make(chan struct{}, 1)}
	s.policies.caps = o.Policies
	s.buffers.New = func() any { return new([format.PieceBytes]byte) }
	if err := s.start(); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return s, nil
}

func (s *Store) start() error {
	s.db.AllocSize = 0 // package diskspace makes the file grow
	if err := s.loadRedo(); err != nil {
		return err
	}
	if err := s.upgrade(); err != nil {
		return err
	}
	if err := s.load(); err != nil {
		return err
	}
	space, err := diskspace.New(s.path, s.opts.DiskFloor)
	if err != nil {
		return err
	}
	space.Watch = diskwatch.New(s.opts.DiskTimeout, s.opts.Log)
	if err := space.Measure(s.db); err != nil {
		return errors.Join(err, space.Close())
	}
	if err := errors.Join(space.FillHoles(), space.Grow(diskspace.MinGrowth)); err != nil {
		s.opts.Log.Warn("the disk has too little free space for new mail", "cause", err)
	}
	s.writer = newWriter(s, space)
	if err := s.writer.setCommitted(s.db); err != nil {
		return errors.Join(err, space.Close())
	}
	if err := s.mapFirstPages(); err != nil {
		return errors.Join(err, space.Close())
	}
	s.closeOnce = sync.OnceValue(s.close)
	if err := guard.Do(s.writer.checkpoint); err != nil {
		s.opts.Log.Warn("the last changes before the crash stay in the redo log until the next commit", "cause", err)
	}
	s.writer.leader.Go(s.writer.lead)
	if err := s.mendAfterLoss(context.Background()); err != nil {
		s.opts.Log.Warn("what is left of the lost changes could not be mended", "cause", err)
	}
	s.forgetCopied(context.Background())
	if err := s.adoptPolicies(); err != nil {
		s.opts.Log.Warn("older delivery policies count as used until a later start", "cause", err)
	}
	return nil
}

// loadRedo reads what a crash has left in the redo log. The next commit takes that in, and deletes the log.
func (s *Store) loadRedo() error {
	o, err := readRedo(s.db, s.dbFile)
	if o != nil {
		s.durable.SetOverlay(o)
		s.redo = &liveRedo{}
	}
	return err
}

// load reads what the last process saved. It writes only if there are challenges to erase.
func (s *Store) load() error {
	var ageKnown, challenges bool
	err := s.viewNow(func(tx *layered.Tx) (err error) {
		head := tx.Bucket(format.HeadBucket)
		if n := copy(s.names.Secret[:], head.Get(format.SecretKey)); n != ids.SecretBytes {
			return fmt.Errorf("a secret of %d bytes: %w", n, storage.ErrDamaged)
		}
		mail, errMail := format.ReadState(tx, format.TotalsKey)
		hooks, errHooks := format.ReadState(tx, format.HookTotalsKey)
		if err := errors.Join(errMail, errHooks); err != nil {
			return err
		}
		s.oldMessageTTLMillis, s.oldHookTTLMillis = mail.OldTTLMillis, hooks.OldTTLMillis
		s.deliveries.Begin(tx.Bucket(format.HookLogBucket).Sequence())
		challenges = tx.Bucket(format.ChallengeBucket).Exists()
		if err := format.CheckNothingLost(tx); err != nil {
			s.damaged("the "+format.KindOf(format.HeadBucket).Name, err)
		}
		shares, err := loadShares(tx)
		if err != nil { // the rest of the mail is worth more than exact shares
			s.damaged("the index of the mail", err)
		}
		s.shares.Store(shares)
		s.age, ageKnown, err = age.Restore(s.opts.Clock, head.Get(format.ClockKey))
		return err
	})
	if err != nil || !challenges {
		return err
	}
	return s.update(func(tx *layered.Tx) error { return s.restoreChallenges(tx, ageKnown) })
}

// Mailbox returns the store's mail.
func (s *Store) Mailbox() *Mailbox { return &Mailbox{s} }

// Hooks returns the store's deliveries and registered hooks.
func (s *Store) Hooks() *Hooks { return &Hooks{store: s} }

// Challenges returns the store's live challenges. They are in memory while the store is open.
func (s *Store) Challenges() *challenge.Table { return s.challenges }

// Close finishes the commits that have begun, saves the live challenges for the next Open,
// and closes the file. Later calls of the store's methods return storage.ErrClosed. Later
// calls of Close return the result of the first.
func (s *Store) Close() error { return s.closeOnce() }

func (s *Store) close() (err error) {
	s.writer.close()
	defer s.memory.Close() // returns an error if there is none
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer guard.Recover(&err)
	live := s.challenges.Close()
	if s.writer.broken.Load() == nil {
		s.saveForRestart(live)
		return errors.Join(s.writer.space.Close(), s.closeFile())
	}
	err = errors.Join(s.writer.space.Close(), s.closeFile())
	if dropped := pagecache.Drop(s.path); dropped != nil { // the next start must see what is on the disk
		s.opts.Log.Warn("the next start may see mail that is not on the disk", "cause", dropped)
	}
	return err
}

// saveForRestart commits the overlay, and deletes the redo log. It then writes the live challenges, the totals of the shares, and the list of free
// pages, which makes the next start faster. If the free space is not enough, it leaves out the list.
func (s *Store) saveForRestart(live []challenge.Saved) {
	if err := s.writer.repairFreeListHead(); err != nil {
		s.opts.Log.Warn("the next start must verify the whole store", "cause", err)
		return
	}
	s.db.MaxSize = int(s.writer.space.Size())
	if s.writer.endRedo(); s.redo != nil { // it has its pages even on a full disk
		if err := s.update(func(*layered.Tx) error { return nil }); err != nil {
			s.opts.Log.Warn("the last changes stay in the redo log until the next start", "cause", err)
			return
		}
	}
	s.db.NoFreelistSync = false
	save := func(tx *layered.Tx) error { return errors.Join(s.saveChallenges(tx, live), s.shares.Load().save(tx)) }
	if err := s.update(save); err == nil {
		return
	}
	s.db.NoFreelistSync = true
	if err := s.update(save); err != nil {
		s.opts.Log.Warn("the live challenges could not be saved", "cause", err)
	}
}

// mailLog returns the log of mail. Its records are envelopes, and their owners are mailboxes.
func (s *Store) mailLog(tx *layered.Tx, age time.Duration) recordLog {
	c := s.opts.Caps
	l := openLog(tx, format.MailLayout, s.opts.MessageTTL, age, logCaps{
		all:   storage.Totals{Bytes: c.TotalBytes, Messages: c.TotalMessages},
		owner: storage.Totals{Bytes: c.RecipientBytes, Messages: c.RecipientMessages},
	})
	l.OldTTLMillis, l.store = s.oldMessageTTLMillis, s
	return l
}

// hookLog returns the log of deliveries. Their owners are hooks.
func (s *Store) hookLog(tx *layered.Tx, age time.Duration) recordLog {
	c := s.opts.Hooks
	l := openLog(tx, format.HookLayout, s.opts.HookTTL, age, logCaps{
		all:   storage.Totals{Bytes: c.Bytes, Messages: c.Deliveries},
		owner: storage.Totals{Bytes: c.HookBytes, Messages: c.HookDeliveries},
	})
	l.OldTTLMillis, l.store = s.oldHookTTLMillis, s
	return l
}

// Now returns the best known wall-clock time. A wrong clock changes it little once the clock was synchronised.
func (s *Store) Now() time.Time {
	_, now := s.age.Now()
	return now
}

// OpenMemory opens an empty store that keeps everything in memory and loses it when
// the process ends. It keeps every other promise of a store. Options.DiskFloor does not
// matter.
//
// The store is a file without a name that exists only in memory. It grows with what it
// keeps and never shrinks: what is removed makes space for new mail, but the memory
// returns to the system only when the store is closed. The Go runtime does not count
// this memory, so a limit on the heap does not include it.
//
// OpenMemory needs /proc.
func OpenMemory(o Options) (*Store, error) {
	s, err := openMemory(o)
	if err != nil {
		return nil, fmt.Errorf("opening a store in memory: %w", err)
	}
	return s, nil
}

func openMemory(o Options) (*Store, error) {
	f, err := createInMemory()
	if err != nil {
		return nil, err
	}
	s, err := openMemoryFile(f, o)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	s.memory = f
	return s, nil
}

func openMemoryFile(f *os.File, o Options) (*Store, error) {
	path := fmt.Sprint("/proc/self/fd/", f.Fd())
	if _, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("this needs /proc: %w", err)
	}
	if err := initialize(path); err != nil {
		return nil, err
	}
	o.redoBytes = noRedo
	return openFile(path, o)
}

func createInMemory() (*os.File, error) {
	const name = "holdmail" // /proc shows this name
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC|unix.MFD_NOEXEC_SEAL)
	if errors.Is(err, unix.EINVAL) { // Linux before 6.3 does not know the second flag
		fd, err = unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	}
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	return os.NewFile(uintptr(fd), name), nil
}
