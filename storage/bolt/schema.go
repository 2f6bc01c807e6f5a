package bolt

import (
	"errors"
	"fmt"
	"strconv"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/table"
)

// schemaVersion is the version of the file's schema. There are few buckets, because a
// commit writes some pages of every bucket that it changes (docs/dev/storage.md).
//
//	holdmail                        small values about the whole store
//	  schema, secret, totals, hook totals, computers, clock, closed, policies since, checksum
//	owners
//	  <owner>                -> when the owner removed mail: see knownOwners
//	log                             mail: see layout
//	  <sequence>             -> record: an envelope; a small body is inside it
//	  <sequence> 'b'         -> bucket: the pieces of a large or shared body, and its owners
//	  fe <expiry> <sequence> -> empty: the record expires out of order, see expire.go
//	mail
//	  <owner> <sequence>     -> entry: the size of one copy, and the share that it counts towards
//	  <owner> ff ff ... ff   -> totals of the mailbox
//	hooks                           deliveries: see layout
//	  <id>                   -> record: a delivery; a small body is inside it
//	  <id> 'b'               -> bucket: the pieces of a large body
//	  fe <expiry> <id>       -> empty: as in log
//	  ff <hook>              -> totals of the hook
//	addresses
//	  <hook>                 -> the home computer that has registered the hook
//	delivery                        what most mail does not need; never in the root page
//	  notes
//	    <sequence>           -> the note of an envelope: see notes.go
//	  policies
//	    <persona> <owner>    -> what an owner has set for a scope: see policies.go
//	  rows
//	    <key>                -> a checksum and a value: see rows.go
//	challenges                      only while the store is closed
//	copied                          only after mail was copied from another store: see transfer_in.go
//	  expires                -> the store's age at which the last of that mail expires
//	  <origin>               -> bucket: <position there> -> <sequence>, and removing if that has begun there
//	shares                          valid only while the store is closed
//	  <share>                -> totals of the share, or the number of mailboxes
//
// bbolt keeps small buckets inside the root page, which every commit writes anyway. The
// bucket holdmail is always there; owners, hooks and addresses are there while they are small.
//
// Version 2 added hooks and addresses. Version 3 added owners, the index of expiries, the
// shares, and the fields of logState after the totals. Its records say when they expire, and
// have a checksum. Version 4 added delivery, and records with notes. Version 5 added computers, and
// names the home computer of each delivery and hook. Version 6 added rows. Version 7 added policies
// since, and the time in a policy is the time of its last use. Version 8 added checksums to the head, and to
// all values that no others confirm. Version 9 added the number of mailboxes to shares. Version 10 added the
// shares of extra copies, and the mark of shortened mail. Records and entries of older versions are not rewritten; they
// are read as they are.
//
// The sequence of the bucket log or hooks is the highest sequence number that a key in it
// ever had.
const schemaVersion = 10

var (
	headBucket         = []byte("holdmail")
	logBucket          = []byte("log")
	mailIndexBucket    = []byte("mail")
	hookLogBucket      = []byte("hooks")
	registrationBucket = []byte("addresses")
	ownerBucket        = []byte("owners")
	challengeBucket    = []byte("challenges")
	shareBucket        = []byte("shares")
	copiedBucket       = []byte("copied")
	extrasBucket       = []byte("delivery")
	noteBucket         = []byte("notes")    // in extrasBucket
	policyBucket       = []byte("policies") // in extrasBucket
	rowBucket          = []byte("rows")     // in extrasBucket

	schemaKey     = []byte("schema")      // schemaVersion, in decimal
	secretKey     = []byte("secret")      // 32 random bytes that hide sequence numbers in ids
	totalsKey     = []byte("totals")      // logState of the mail; absent before the first message
	hookTotalsKey = []byte("hook totals") // logState of the deliveries; absent before the first
	computersKey  = []byte("computers")   // see computers
	clockKey      = []byte("clock")       // see age.Clock
	headSumKey    = []byte("checksum")    // see headSum
	closedKey     = []byte("closed")      // number of the transaction that closed the file in order

	policiesSinceKey = []byte("policies since") // see policiesSince; absent before the first policy
)

// kinds returns a row for each bucket that has records. Creating, copying, checking and salvaging read this table, so
// a new bucket needs only its row here.
func kinds() []kind {
	return []kind{
		{path: bucketPath{headBucket}, since: 1, name: "values about the store", role: aboutStore, checkAll: (*checker).head, unrecorded: true},
		{path: bucketPath{logBucket}, since: 1, name: MessagesName, role: inLog, checkAll: (*checker).mail},
		{path: bucketPath{mailIndexBucket}, since: 1, name: "mailboxes", role: inLog, checkAll: (*checker).index},
		{path: bucketPath{hookLogBucket}, since: 2, name: DeliveriesName, role: inLog, checkAll: (*checker).deliveries},
		{path: bucketPath{registrationBucket}, since: 2, name: "registered webhooks", check: checkRegistration, unrecorded: true},
		{path: bucketPath{ownerBucket}, since: 3, name: "owners who remove mail", check: checkOwner},
		{path: bucketPath{extrasBucket, noteBucket}, since: 4, name: "notes on mail to send on", role: inLog, check: checkNote},
		{path: bucketPath{extrasBucket, policyBucket}, since: 4, name: "delivery policies", check: checkPolicy},
		{path: bucketPath{extrasBucket, rowBucket}, since: 6, name: "rows", check: checkRow, parts: table.Kinds()},
		{path: bucketPath{copiedBucket}, since: 4, name: "marks on copied mail", role: duringTransfer, check: checkCopied},
		{path: bucketPath{shareBucket}, since: 3, name: "totals of shares", role: whileClosed, check: checkShare},
		{path: bucketPath{challengeBucket}, since: 1, name: "challenges", role: whileClosed, checkAll: (*checker).challenges},
	}
}

// checkSchema returns the version of the file's schema. It returns an error if the file
// is not a holdmail store, or if this program cannot read its version.
func checkSchema(tx *bbolt.Tx) (version int, err error) {
	head := tx.Bucket(headBucket)
	if head == nil {
		return 0, errNoHead
	}
	return parseVersion(string(head.Get(schemaKey)))
}

var (
	errNoHead = fmt.Errorf("its head is missing: %w", errDamaged) // boltfile.Judge finds out whose file it is
	errNewer  = errors.New("run the newer holdmail that wrote it")
)

func parseVersion(text string) (version int, err error) {
	version, err = strconv.Atoi(text)
	if err != nil || version < 1 {
		return 0, fmt.Errorf("the store's version is %q: %w", text, errDamaged)
	}
	if version > schemaVersion {
		return 0, fmt.Errorf("the store has version %d, and this holdmail reads version %d: %w", version, schemaVersion, errNewer)
	}
	return version, nil
}

// putSchema gives the file the schema of schemaVersion. The file may be empty or have any
// older version.
func putSchema(tx *bbolt.Tx) error {
	for _, p := range trees(schemaVersion) {
		if err := p.create(tx); err != nil {
			return err
		}
	}
	return tx.Bucket(headBucket).Put(schemaKey, strconv.AppendInt(nil, schemaVersion, 10))
}
