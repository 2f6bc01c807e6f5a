// Package receipts lets the sender of a file in parts find out whether the relay has lost one of them.
//
// A receipt names a state of the store: the run of the relay or of its server, the position of the newest envelope, and
// the number of discards. It also has the time at which its upload began.
// It is sealed, because these numbers show how much happens at the relay. The key and all that a receipt is compared with
// are rows of the store, so a store that is copied back takes them back too.
//
// The package never looks at mail, so no answer depends on what an owner has read. It knows nothing of HTTP.
package receipts

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// ErrLost means that a receipt is unknown, or that mail which was confirmed up to it may be lost.
var ErrLost = errors.New("earlier parts may be lost: send all parts again")

// Book issues and checks the receipts of one store. It is safe for concurrent use.
type Book struct {
	rows storage.Rows
	now  func(context.Context) (point, error)
	// opened is the point at which this process has opened the file. It is zero for a server.
	opened point

	writing sync.Mutex // held while the rows are changed, so that the changes of one relay do not conflict
}

// point is a moment in the life of a store.
type point struct {
	Run      uint64 `json:"run"`      // random, and never 0
	Position uint64 `json:"position"` // of the newest envelope; 0 for a server
}

// OfFile returns the Book of a store that only this process has open. position returns the highest position that an
// envelope has had. Call Start before the first deposit.
func OfFile(rows storage.Rows, position func() (uint64, error)) *Book {
	run := rand.Uint64() | 1
	start, _ := position() // with 0, all earlier receipts count as lost
	return &Book{rows: rows, opened: point{run, start}, now: func(context.Context) (point, error) {
		newest, err := position()
		return point{run, newest}, err
	}}
}

// OfServer returns the Book of a store that relays share. runID returns a text that changes whenever the server may have
// gone back to older data.
func OfServer(rows storage.Rows, runID func(context.Context) (string, error)) *Book {
	return &Book{rows: rows, now: func(ctx context.Context) (point, error) {
		id, err := runID(ctx)
		sum := sha256.Sum256([]byte(id))
		return point{Run: binary.BigEndian.Uint64(sum[:]) | 1}, err
	}}
}

// State is what a store has come to before a deposit.
type State struct {
	book        *Book
	ledger      ledger
	point       point
	lastDiscard discard // of the mailboxes of the deposit
	began       int64   // the earliest in the receipts that were shown; the highest value without one
}

// Check returns the state of the store for a deposit into the named mailboxes. It returns ErrLost unless the store has lost
// nothing since it gave each of the receipts, and no discard in the mailboxes concerns their upload. Commas separate the
// receipts. Without any, the check always passes.
func (b *Book) Check(ctx context.Context, receipts string, mailboxes []string) (State, error) {
	s, err := b.state(ctx, mailboxes)
	if err != nil {
		return State{}, fmt.Errorf("checking a receipt: %w", err)
	}
	if receipts == "" {
		return s, nil
	}
	for receipt := range strings.SplitSeq(receipts, ",") {
		then, ok := s.ledger.unseal(strings.TrimSpace(receipt))
		if !ok || !s.follows(then) {
			return State{}, ErrLost
		}
		s.began = min(s.began, then.Began)
	}
	return s, nil
}

func (b *Book) state(ctx context.Context, mailboxes []string) (s State, err error) {
	s.book, s.began = b, math.MaxInt64
	if s.point, err = b.now(ctx); err != nil {
		return State{}, err
	}
	if s.ledger, err = b.currentLedger(ctx); err != nil {
		return State{}, err
	}
	s.lastDiscard, err = b.lastDiscard(ctx, s.ledger, mailboxes)
	return s, err
}

// maxGrowth is more than the position of a file grows by during an upload. A restore or a salvage makes it jump further.
const maxGrowth = 1 << 32

// follows reports whether s has come from the state in a receipt without a loss.
func (s State) follows(then content) bool {
	hasGrown := then.Point.Position <= s.point.Position && s.point.Position-then.Point.Position < maxGrowth
	isKept := then.Point.Run == s.point.Run || s.ledger.hasReached(then.Point)
	isUndiscarded := !s.lastDiscard.ends(then) && then.Discards <= s.ledger.Discards
	return hasGrown && isKept && isUndiscarded
}

// Epoch returns bytes that differ after each loss or discard. They are the same for all relays of a server.
func (s State) Epoch() []byte {
	sum := sha256.Sum256(fmt.Append(nil, "epoch", s.ledger.Key, s.point.Run, s.lastDiscard.Number))
	return sum[:]
}

// Receipt returns a receipt for what was stored between Check and this call. A loss in that time counts against it.
// The part must not have arrived before the time earliest.
func (s State) Receipt(ctx context.Context, earliest time.Time) (string, error) {
	c := content{s.point, s.ledger.Discards, min(s.began, earliest.UnixMilli())}
	if s.book.isFile() {
		now, err := s.book.now(ctx)
		if err != nil {
			return "", fmt.Errorf("making a receipt: %w", err)
		}
		c.Point.Position = now.Position
	}
	return s.ledger.seal(c), nil
}

func (b *Book) isFile() bool { return b.opened.Run != 0 }

// content is what a receipt says.
type content struct {
	Point    point
	Discards uint64
	Began    int64 // no part of the upload has arrived before this Unix time, in milliseconds
}

func (l ledger) seal(c content) string {
	plain, _ := binary.Append(nil, binary.BigEndian, c) // content has a fixed size
	return base64.RawURLEncoding.EncodeToString(l.cipher().Seal(nil, nil, plain, nil))
}

func (l ledger) unseal(receipt string) (c content, ok bool) {
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(receipt)
	if err != nil {
		return content{}, false
	}
	plain, err := l.cipher().Open(nil, nil, sealed, nil)
	if err != nil {
		return content{}, false
	}
	_, err = binary.Decode(plain, binary.BigEndian, &c)
	return c, err == nil
}

func (l ledger) cipher() cipher.AEAD {
	key := sha256.Sum256([]byte("seal " + l.Key))
	block, _ := aes.NewCipher(key[:])              // the size is valid
	aead, _ := cipher.NewGCMWithRandomNonce(block) // the block is one of AES
	return aead
}
