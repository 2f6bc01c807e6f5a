package bolt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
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

	tuning file.Tuning
}

// Store is an open store: the tables in an open file.
type Store struct {
	opts        Options
	file        *file.File
	names       ids.Namer
	deliveries  ids.Deliveries
	challenges  *challenge.Table
	shares      atomic.Pointer[shareTotals] // the totals after the last commit
	counted     *counts                     // used by the writer only
	policies    policyLedger
	noteChanges noteChanges
	evictions   policyroom.Evictions
	// These never change while the store is open: see format.LogState.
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
	s := newStore(o)
	return s.start(file.Open(s.opts.Start, path, s.opts.ofFile(), s.load))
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
	s := newStore(o)
	s, err := s.start(file.OpenMemory(s.opts.ofFile(), s.load))
	if err != nil {
		return nil, fmt.Errorf("opening a store in memory: %w", err)
	}
	return s, nil
}

// openVerified opens a file that is known to be a whole store.
func openVerified(path string, o Options) (*Store, error) {
	s := newStore(o)
	return s.start(file.OpenVerified(path, s.opts.ofFile(), s.load))
}

func (o Options) ofFile() file.Options {
	return file.Options{Clock: o.Clock, DiskFloor: o.DiskFloor, DiskTimeout: o.DiskTimeout, Log: o.Log, Tuning: o.tuning}
}

func newStore(o Options) *Store {
	o.Log, o.Start = cmp.Or(o.Log, slog.New(slog.DiscardHandler)), cmp.Or(o.Start, context.Background())
	s := &Store{opts: o, challenges: challenge.New(o.Options)}
	s.policies.caps = o.Policies
	s.buffers.New = func() any { return new([format.PieceBytes]byte) }
	s.closeOnce = sync.OnceValue(s.close)
	return s
}

// start takes the result of opening the file, and makes the changes that are due at a start. None of them has to succeed.
func (s *Store) start(_ *file.File, err error) (*Store, error) {
	if err != nil {
		return nil, err
	}
	if err := s.mendAfterLoss(context.Background()); err != nil {
		s.opts.Log.Warn("what is left of the lost changes could not be mended", "cause", err)
	}
	s.forgetCopied(context.Background())
	if err := s.adoptPolicies(); err != nil {
		s.opts.Log.Warn("older delivery policies count as used until a later start", "cause", err)
	}
	return s, nil
}

// load is a file.Load. It upgrades the file, and reads what the last process has saved.
func (s *Store) load(f *file.File) (file.Tables, error) {
	s.file, s.names.Secret = f, f.Secret()
	if err := s.upgrade(); err != nil {
		return nil, err
	}
	var hasChallenges bool
	err := f.View(func(tx *layered.Tx) error {
		mail, errMail := format.ReadState(tx, format.TotalsKey)
		hooks, errHooks := format.ReadState(tx, format.HookTotalsKey)
		if err := errors.Join(errMail, errHooks); err != nil {
			return err
		}
		s.oldMessageTTLMillis, s.oldHookTTLMillis = mail.OldTTLMillis, hooks.OldTTLMillis
		s.deliveries.Begin(tx.Bucket(format.HookLogBucket).Sequence())
		s.loadShares(tx)
		hasChallenges = tx.Bucket(format.ChallengeBucket).Exists()
		return nil
	})
	if err == nil && hasChallenges {
		err = f.Update(s.restoreChallenges)
	}
	return tables{s}, err
}

func (s *Store) loadShares(tx *layered.Tx) {
	shares, err := loadShares(tx)
	if err != nil { // the rest of the mail is worth more than exact shares
		s.damaged("the index of the mail", err)
	}
	s.shares.Store(shares)
}

// damaged reports a damage. The name identifies what is damaged.
func (s *Store) damaged(name string, err error) { s.file.Damages.Add(name, err) }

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

func (s *Store) close() error {
	live := s.challenges.Close()
	return s.file.Close(func(tx *layered.Tx) error { return errors.Join(saveChallenges(tx, live), s.shares.Load().save(tx)) })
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
	_, now := s.file.Age.Now()
	return now
}
