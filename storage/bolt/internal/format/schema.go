package format

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Version is the version of the file's schema. There are few buckets, because a
// commit writes some pages of every bucket that it changes (docs/dev/storage.md).
//
//	holdmail                        small values about the whole store
//	  schema, secret, totals, hook totals, computers, clock, closed, policies since, redo, lost changes, checksum
//	owners
//	  <owner>                -> when the owner removed mail: see OwnerRecord
//	log                             mail: see Layout
//	  <sequence>             -> record: an envelope; a small body is inside it
//	  <sequence> 'b'         -> bucket: the pieces of a large or shared body, and its owners
//	  fe <expiry> <sequence> -> empty: the record expires out of order
//	mail
//	  <owner> <sequence>     -> entry: the size of one copy, its share, and whether its life is shortened
//	  <owner> ff ff ... ff   -> totals of the mailbox
//	hooks                           webhook deliveries: see Layout
//	  <id>                   -> record: a delivery; a small body is inside it
//	  <id> 'b'               -> bucket: the pieces of a large body
//	  fe <expiry> <id>       -> empty: as in log
//	  ff <hook>              -> totals of the hook
//	addresses
//	  <hook>                 -> the home computer that has registered the hook
//	delivery                        what most mail does not need; never in the root page
//	  notes
//	    <sequence>           -> the note of an envelope: see note.go
//	  policies
//	    <persona> <owner>    -> what an owner has set for a scope: see Policy
//	  rows
//	    <key>                -> a checksum and a value: see EncodeRow
//	challenges                      only while the store is closed
//	copied                          migrated mail, until its source is removed or it has expired
//	  expires                -> the store's age at which the last of that mail expires
//	  <origin>               -> bucket: <position there> -> <sequence>, and removing if that has begun there
//	shares                          valid only while the store is closed
//	  <share>                -> totals of the share, or the number of mailboxes
//	redo                            only in RedoVersion
//	  redo                   -> the redo log: see redo.go
//
// bbolt keeps small buckets inside the root page, which every commit writes anyway. The
// bucket holdmail is always there; owners, hooks and addresses are there while they are small.
//
// Version 2 added hooks and addresses. Version 3 added owners, the index of expiries, the
// shares, and the fields of LogState after the totals. Its records say when they expire, and
// have a checksum. Version 4 added delivery, and records with notes. Version 5 added computers, and
// names the home computer of each delivery and hook. Version 6 added rows. Version 7 added policies
// since, and the time in a policy is the time of its last use. Version 8 added checksums to the head, and to
// all values that no others confirm. Version 9 added the number of mailboxes to shares. Version 10 added the
// shares of extra copies, and the mark of shortened mail. Records and entries of older versions are not rewritten; they
// are read as they are.
//
// The sequence of the bucket log or hooks is the highest sequence number that a key in it
// ever had.
const Version = 10

// RedoVersion is the version of a file that has a redo log, which older programs would miss. It is Version otherwise.
// Version 11 is like 12, with a log of at most 1 MiB.
const RedoVersion = 12

// The names of the buckets, and the keys of the head.
var (
	HeadBucket         = []byte("holdmail")
	LogBucket          = []byte("log")
	MailIndexBucket    = []byte("mail")
	HookLogBucket      = []byte("hooks")
	RegistrationBucket = []byte("addresses")
	OwnerBucket        = []byte("owners")
	ChallengeBucket    = []byte("challenges")
	ShareBucket        = []byte("shares")
	CopiedBucket       = []byte("copied")
	RedoBucket         = []byte("redo")
	OptionalBucket     = []byte("delivery")
	NoteBucket         = []byte("notes")    // a bucket in OptionalBucket
	PolicyBucket       = []byte("policies") // a bucket in OptionalBucket
	RowBucket          = []byte("rows")     // a bucket in OptionalBucket

	SchemaKey     = []byte("schema")       // Version, in decimal
	SecretKey     = []byte("secret")       // 32 random bytes that hide sequence numbers in ids
	TotalsKey     = []byte("totals")       // LogState of the mail; absent before the first message
	HookTotalsKey = []byte("hook totals")  // LogState of the deliveries; absent before the first
	ComputersKey  = []byte("computers")    // the encoded computers
	ClockKey      = []byte("clock")        // the saved age.Clock
	HeadSumKey    = []byte("checksum")     // the HeadSum of the other values
	ClosedKey     = []byte("closed")       // number of the transaction that closed the file in order
	RedoKey       = []byte("redo")         // the RedoHead, while there is a log
	LostKey       = []byte("lost changes") // present once a record of the log was damaged after a crash

	PoliciesSinceKey = []byte("policies since") // the age since which the use of policies is recorded; absent before the first policy
)

// CheckSchema returns the version of the file's schema. It returns an error if the file
// is not a holdmail store, or if this program cannot read its version.
func CheckSchema(tx *layered.Tx) (version int, err error) {
	head := tx.Bucket(HeadBucket)
	if !head.Exists() {
		return 0, ErrNoHead
	}
	return ParseVersion(string(head.Get(SchemaKey)))
}

var (
	ErrNoHead = fmt.Errorf("its head is missing: %w", storage.ErrDamaged) // boltfile.Judge finds out whose file it is
	ErrNewer  = errors.New("run the newer holdmail that wrote it")
)

// ParseVersion returns the version that the text of SchemaKey stands for. A file with a redo log has Version.
func ParseVersion(text string) (version int, err error) {
	version, err = strconv.Atoi(text)
	if err != nil || version < 1 {
		return 0, fmt.Errorf("the store's version is %q: %w", text, storage.ErrDamaged)
	}
	if version > RedoVersion {
		return 0, fmt.Errorf("the store has version %d, and this holdmail reads version %d: %w", version, RedoVersion, ErrNewer)
	}
	return min(version, Version), nil
}

// PutSchema gives the file the schema of Version. The file may be empty or have any
// older version.
func PutSchema(tx *layered.Tx) error {
	for _, p := range Trees(Version) {
		if err := p.Create(tx); err != nil {
			return err
		}
	}
	return tx.Bucket(HeadBucket).Put(SchemaKey, strconv.AppendInt(nil, Version, 10))
}
