// Package parcel keeps the messages of OpenPayload in the table of the store. A parcel is what is delivered as a whole:
// one envelope, or all chunks of a set.
//
// A parcel is staged until it is complete. Then it is on the shelves of its recipient, and in the outbox if other
// relays are to get it. When it has left all of these, its bodies are removed. Its ids and digests stay for a while, so
// that a repeat is recognised.
//
// The package knows neither DIDs nor policies: a recipient is an opaque name, called a box.
package parcel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// Prefixes of the keys in the table. The name of a parcel is its box and its id.
const (
	parcelRows = table.Parcels // name: parcel
	partRows   = table.Parts   // name, sequence: part
	idRows     = "id/"         // box, message id: place
	bodyRows   = "body/"       // id of the body, number: one piece
	uploadRows = "upload/"     // id of the body: unfinished
	shelfRows  = "shelf/"      // box, shelf, time, id of the parcel: name
	outboxRows = "outbox/"     // number: outgoing
	dueRows    = "due/"        // time, name: due

	changeRows = table.Local + "outbox/" // number: changeLog

	lastOutgoing = "last outgoing" // number

	// Counters of bytes.
	allBytes         = "bytes"
	stagedBytes      = "bytes/staged"
	unaddressedBytes = "bytes/unaddressed"
	boxBytes         = "bytes/box/"
	sourceBytes      = "bytes/source/"
)

// What an envelope counts with besides its body. These also limit the number of envelopes.
const (
	rememberedBytes = 1 << 10 // until it is forgotten
	heldBytes       = 3 << 10 // until its body is removed
)

// minRemembered is how long a repeat is recognised at least, unless the parcel has expired before it was fetched.
const minRemembered = 24 * time.Hour

// Caps limit what is kept, in bytes. They are exact and inclusive, and must be above zero.
type Caps struct {
	All         int64
	Box         int64 // for one recipient
	Source      int64 // from one source
	Staged      int64 // in all sets that are not complete
	Unaddressed int64 // in all uploads that have not named their recipient yet
}

// Options configure a Store.
type Options struct {
	Table  table.Table
	Caps   Caps
	Window time.Duration    // in which all chunks of a set must arrive
	Now    func() time.Time // for people; expiry follows the clock of the table
	Log    *slog.Logger
}

// Store keeps parcels. It is safe for concurrent use, also by several relays.
type Store struct {
	Options
	// Skipped, if not nil, is called when a parcel had to leave the outbox for lack of room, with its note, or found no room
	// in the archive, with nil. Its recipient has it all the same. Skipped must not block.
	Skipped func(box string, note []byte)
	// Expired, if not nil, is called with the DID of the recipient when a parcel has expired that it has not acknowledged, and
	// that no other relay has taken over. shortened means that this is the sender's doing. Expired must not block.
	Expired func(did string, shortened bool)

	unswept chan struct{} // buffers one signal that something is due
}

// New returns a Store. Run removes what has expired.
func New(o Options) *Store { return &Store{Options: o, unswept: make(chan struct{}, 1)} }

// Usage returns how many bytes count towards Caps.All and Caps.Staged.
func (s *Store) Usage(ctx context.Context) (all, staged int64, err error) {
	_, errAll := s.Table.Read(ctx, allBytes, &all)
	_, errStaged := s.Table.Read(ctx, stagedBytes, &staged)
	return all, staged, cmp.Or(errAll, errStaged)
}

// charge counts bytes towards the total and the share of a source, or gives them back.
func (s *Store) charge(tx *table.Tx, source string, bytes int64) {
	tx.Count(allBytes, bytes, s.Caps.All)
	if source != "" {
		tx.Count(sourceBytes+source, bytes, s.Caps.Source)
	}
}

// explain turns an error about a cap into an *openpayload.Refusal.
func explain(err error) error {
	exceeded, ok := errors.AsType[storage.CountError](err)
	switch {
	case !ok:
		return err
	case exceeded.Key == stagedBytes:
		return openpayload.StagingFull.Errorf("too many chunks are waiting for the rest of their sets")
	case exceeded.Key == unaddressedBytes:
		return openpayload.StorageFull.Errorf("too many large envelopes have not named their recipient yet: put to before payload")
	case strings.HasPrefix(exceeded.Key, boxBytes):
		return openpayload.StorageFull.Errorf("the space for this recipient is full")
	case strings.HasPrefix(exceeded.Key, sourceBytes):
		return openpayload.StorageFull.Errorf("the space for messages from your address is full")
	}
	return openpayload.StorageFull.Errorf("the space for OpenPayload messages is full")
}

// sortable returns a text for a number that is not negative, which sorts like the number.
func sortable[T ~int | ~int64](n T) string { return fmt.Sprintf("%016x", int64(n)) }
