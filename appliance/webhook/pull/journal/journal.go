// Package journal keeps, on the home computer, the deliveries that came from the relay and
// what became of them, in one file. While it is open, and after a crash, a second file has the latest changes.
//
// Begin with [Open], and pass the journal to [github.com/holdmail/holdmail/appliance/webhook/pull.New], which fills
// it.
//
// The journal's log has the deliveries: requests as the relay sealed them, and what each target
// answered. Old settled deliveries leave the log to make room, owed failures last, and those that wait never do.
// A delivery that waits for another pairing key counts as an owed failure that does not expire.
// Its ledger has only ids and digests, so that no request is handed over twice, whatever the
// relay does. An entry of the ledger stays a day longer than a delivery may be old, and at least
// eight days. The journal records when the newest delivery that it has forgotten was received.
//
// The package does not decrypt requests, and does not know how they are handed over.
package journal

import (
	"cmp"
	"crypto/cipher"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookage"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/durable"
)

var (
	// ErrLedgerFull means that the ledger is full until its oldest entries expire.
	ErrLedgerFull = errors.New("the ledger is full: deliveries stay at the relay until the oldest entries expire, or until the ledger may be larger")
	// ErrShareFull means that a hook has filled its share of the ledger.
	ErrShareFull = errors.New("a hook has filled its share of the ledger: its deliveries stay at the relay until the oldest entries expire, or until the ledger may be larger")
	// ErrLogFull means that the deliveries that wait for their targets fill the log.
	ErrLogFull = errors.New("the log is full of deliveries that wait for a program: the others stay at the relay until some are accepted, or until the log may be larger")
	// ErrInUse means that another process has the file open.
	ErrInUse = errors.New("another holdmail pull has it open")
	// ErrDamaged means that parts of the file cannot be read.
	ErrDamaged = errors.New("the journal is damaged")
	// ErrNotFound means that the log lacks a delivery with this id.
	ErrNotFound = errors.New("the log has no such delivery")
)

// Limits limit what a journal holds.
type Limits struct {
	LedgerBytes int64         // limits the ids and digests, which take about 130 bytes for a delivery
	LogBytes    int64         // limits the deliveries in the log
	LogAge      time.Duration // how long the log keeps a settled delivery
	KeepOwed    bool          // LogAge does not apply to a failure that the owner may want to replay
	MaxAge      time.Duration // how old a delivery may be when it comes from the relay; 0 means a week
}

// Journal is an open journal. It is safe for concurrent use.
type Journal struct {
	db     *bbolt.DB // it is nil after OpenReadOnly
	path   string
	cipher cipher.AEAD // encrypts the records of the log
	limits Limits
	since  time.Time
	runs   runs

	interrupted atomic.Bool
	overlay     atomic.Pointer[overlay] // nil after a commit; only the holder of mu sets it

	mu       sync.Mutex // guards the rest; held while writing
	ledger   ledger
	log      usage
	owed     map[uint64]bool // caches Entry.isOwed for the failed deliveries, by their numbers
	redo     redoLog
	used     int64 // how much of the file bbolt uses, in bytes; 0 if that has not been read since the last commit
	reserved int64 // how much of the file is preallocated, in bytes
}

// MaxAge returns how old a delivery may be when it comes from the relay. The ledger remembers it for longer.
func (j *Journal) MaxAge() time.Duration { return cmp.Or(j.limits.MaxAge, hookage.Default) }

// usage counts what the log holds.
type usage struct {
	bytes        int64 // the size of all deliveries
	waitingBytes int64 // the size of the deliveries that wait
	waiting      int64 // how many deliveries wait
	failed       int64 // deliveries that a target refused, or that were set aside
	otherKey     int64 // how many of these wait for another pairing key
	shares       shares
}

// Usage describes how full a journal is.
type Usage struct {
	LedgerBytes, LedgerMax int64
	LogBytes, LogMax       int64
	Waiting                int64 // how many deliveries wait
	WaitingBytes           int64 // their part of LogBytes
	Failed                 int64 // deliveries that a target refused, or that were set aside
	OtherKey               int64 // deliveries that wait for another pairing key; they are part of Failed, and not of Waiting
}

// Usage returns how full the journal is.
func (j *Journal) Usage() Usage {
	j.mu.Lock()
	defer j.mu.Unlock()
	return Usage{j.ledger.bytes, j.limits.LedgerBytes, j.log.bytes, j.limits.LogBytes, j.log.waiting, j.log.waitingBytes, j.log.failed, j.log.otherKey}
}

// FitsShare returns ErrShareFull if a hook has filled its share of the ledger. A hook may use no more space than remains
// free, so that a flood on one hook cannot block the others.
func (j *Journal) FitsShare(hookHash string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.ledger.shares[hookNumber(hookHash)]+2*maxLedgerEntryBytes > j.limits.LedgerBytes-j.ledger.bytes {
		return ErrShareFull
	}
	return nil
}

// Fits returns nil if the journal has room for more deliveries with the given number of sealed bytes. It
// returns ErrLedgerFull, ErrLogFull or the error of a full disk otherwise. A delivery that is larger than the log
// fits while no other waits.
func (j *Journal) Fits(deliveries int, bytes int64) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.ledger.bytes+int64(deliveries)*maxLedgerEntryBytes > j.limits.LedgerBytes:
		return ErrLedgerFull
	case j.log.waiting > 0 && j.log.waitingBytes+bytes+int64(deliveries)*RecordBytes > j.limits.LogBytes:
		return ErrLogFull
	}
	return j.reserve(bytes + int64(deliveries)*deliveryReserveBytes)
}

const (
	resultsReserveBytes  = 1 << 20        // bytes for the commit of the results of all handlers that run
	deliveryReserveBytes = 4 * pages.Size // bytes that the commit of a delivery takes besides its request
	reserveStepBytes     = 256 << 10
)

// Reserve returns nil if the disk has set aside the space for the next results. Without it a full disk would lose them,
// and their deliveries would be handed over again. Only Linux can set space aside: elsewhere the disk must have room now.
func (j *Journal) Reserve() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.reserve(0)
}

// reserve preallocates disk blocks so that the file can grow by bytes, the overlay and resultsReserveBytes. It returns an error
// only for a full disk: some file systems cannot allocate, and a commit reports other faults. The caller holds the lock.
func (j *Journal) reserve(bytes int64) error {
	if j.used == 0 {
		_ = j.viewFile(func(tx *bbolt.Tx) error {
			j.used = tx.Size()
			return nil
		})
	}
	need := j.used + bytes + resultsReserveBytes
	if o := j.overlay.Load(); o != nil {
		need += int64(o.changes.size() + len(o.changes)*pages.Size) // each key may be in another leaf
	}
	if need <= j.reserved {
		return nil
	}
	need += reserveStepBytes - need%reserveStepBytes
	if err := allocate(j.path, need); durable.IsFull(err) {
		return fmt.Errorf("the disk of %s is full: %w", j.path, err)
	}
	if allocationLasts {
		j.reserved = need
	}
	return nil
}
