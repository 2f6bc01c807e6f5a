package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/table"
)

// schemaVersion is the version of the file's schema. There are few buckets, because a
// commit writes some pages of every bucket that it changes (docs/dev/storage.md).
//
//	holdmail                        small values about the whole store
//	  schema, secret, totals, hook totals, computers, clock, closed, policies since, redo, lost changes, checksum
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
//	redo                            only in redoVersion
//	  redo                   -> the redo log: see logfile.go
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

// redoVersion is the version of a file that has a redo log, which older programs would miss. It is schemaVersion otherwise.
const redoVersion = 11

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
	redoBucket         = []byte("redo")
	optionalBucket     = []byte("delivery")
	noteBucket         = []byte("notes")    // a bucket in optionalBucket
	policyBucket       = []byte("policies") // a bucket in optionalBucket
	rowBucket          = []byte("rows")     // a bucket in optionalBucket

	schemaKey     = []byte("schema")       // schemaVersion, in decimal
	secretKey     = []byte("secret")       // 32 random bytes that hide sequence numbers in ids
	totalsKey     = []byte("totals")       // logState of the mail; absent before the first message
	hookTotalsKey = []byte("hook totals")  // logState of the deliveries; absent before the first
	computersKey  = []byte("computers")    // the encoded computers
	clockKey      = []byte("clock")        // the saved age.Clock
	headSumKey    = []byte("checksum")     // the headSum of the other values
	closedKey     = []byte("closed")       // number of the transaction that closed the file in order
	redoKey       = []byte("redo")         // the redoHead, while there is a log
	lostKey       = []byte("lost changes") // present once a record of the log was damaged after a crash

	policiesSinceKey = []byte("policies since") // the age since which the use of policies is recorded; absent before the first policy
)

// kinds returns a row for each bucket that has records. Creating, copying, checking and salvaging read this table, so
// a new bucket needs only its row here.
func kinds() []kind {
	return []kind{
		{path: bucketPath{headBucket}, since: 1, name: "values about the store", role: aboutStore, checkAll: (*checker).head},
		{path: bucketPath{logBucket}, since: 1, name: MessagesName, role: inLog, checkAll: (*checker).mail},
		{path: bucketPath{mailIndexBucket}, since: 1, name: "mailboxes", role: inLog, checkAll: (*checker).index},
		{path: bucketPath{hookLogBucket}, since: 2, name: DeliveriesName, role: inLog, checkAll: (*checker).deliveries},
		{path: bucketPath{registrationBucket}, since: 2, name: "registered webhooks", check: checkRegistration},
		{path: bucketPath{ownerBucket}, since: 3, name: "owners who remove mail", check: checkOwner},
		{path: bucketPath{optionalBucket, noteBucket}, since: 4, name: "notes on mail to send on", role: inLog, check: checkNote},
		{path: bucketPath{optionalBucket, policyBucket}, since: 4, name: "delivery policies", check: checkPolicy},
		{path: bucketPath{optionalBucket, rowBucket}, since: 6, name: "rows", check: checkRow, parts: table.Kinds()},
		{path: bucketPath{copiedBucket}, since: 4, name: "marks on copied mail", role: duringTransfer, check: checkCopied},
		{path: bucketPath{shareBucket}, since: 3, name: "totals of shares", role: whileClosed, check: checkShare},
		{path: bucketPath{challengeBucket}, since: 1, name: "challenges", role: whileClosed, checkAll: (*checker).challenges},
	}
}

// checkSchema returns the version of the file's schema. It returns an error if the file
// is not a holdmail store, or if this program cannot read its version.
func checkSchema(tx *layered.Tx) (version int, err error) {
	head := tx.Bucket(headBucket)
	if !head.Exists() {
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
	if version > redoVersion {
		return 0, fmt.Errorf("the store has version %d, and this holdmail reads version %d: %w", version, redoVersion, errNewer)
	}
	return min(version, schemaVersion), nil
}

// putSchema gives the file the schema of schemaVersion. The file may be empty or have any
// older version.
func putSchema(tx *layered.Tx) error {
	for _, p := range trees(schemaVersion) {
		if err := p.create(tx); err != nil {
			return err
		}
	}
	return tx.Bucket(headBucket).Put(schemaKey, strconv.AppendInt(nil, schemaVersion, 10))
}

// kind is a kind of record, and the bucket that has it. The function kinds lists them.
type kind struct {
	path  bucketPath
	since int    // first version of the file that has it
	name  string // what messages call these records, in the plural
	role  role
	parts []table.Kind // the kinds that are counted separately; nil if all records count under name

	// check returns errDamaged if one entry of the bucket, or of a bucket in it, is damaged.
	check func(key, value []byte) error
	// checkAll takes the place of check where entries refer to each other.
	checkAll func(*checker, kind) error
}

// role says how the records of a kind are kept.
type role int

const (
	standalone     role = iota // each is of use without any other
	inLog                      // they are parts of a recordLog
	aboutStore                 // they describe the file that has them
	duringTransfer             // only some files have the bucket, and no backup
	whileClosed                // like duringTransfer; Close writes them for the next Open, which works without them
)

// isIn reports whether every file of a version has the bucket.
func (k kind) isIn(version int) bool {
	return version >= k.since && k.role != duringTransfer && k.role != whileClosed
}

// kindOf returns the kind in the bucket with this name.
func kindOf(bucket []byte) kind {
	all := kinds()
	return all[slices.IndexFunc(all, func(k kind) bool { return bytes.Equal(k.path.last(), bucket) })]
}

// trees returns the buckets that every file of a version has. They have all that a backup needs.
func trees(version int) (all []bucketPath) {
	for _, k := range kinds() {
		if k.isIn(version) {
			all = append(all, k.path)
		}
	}
	return all
}

// entryName returns how the log and people call an entry. The key itself must not be shown, because it may contain a DID.
func (k kind) entryName(key []byte) string {
	return fmt.Sprintf("entry %08x of the %s", checksum(key), k.name)
}

// tallyName returns the name under which the record with this key is counted.
func (k kind) tallyName(key []byte) string {
	for _, part := range k.parts {
		if part.Has(string(key)) {
			return part.Name
		}
	}
	return k.name
}

// tallies returns a tally for each kind that people care about, from the numbers by name.
func tallies(records map[string]int64) (all []storage.Tally) {
	for _, k := range kinds() {
		if k.role != standalone && k.role != inLog {
			continue
		}
		if k.parts == nil {
			all = append(all, storage.Tally{Name: k.name, Records: records[k.name]})
		}
		for _, part := range k.parts {
			all = append(all, storage.Tally{Name: part.Name, Records: records[part.Name]})
		}
	}
	return all
}

// checkEntry is check for an entry of t, which may be a bucket.
func (k kind) checkEntry(t tree, key, value []byte) error {
	if inner := value == nil; inner && k.role == duringTransfer {
		return t.Bucket(key).ForEach(k.check)
	}
	return k.check(key, value)
}

// checkEntries returns an error if an entry of any kind is damaged.
func checkEntries(tx *layered.Tx) error {
	for _, k := range kinds() {
		t, ok := k.open(tx)
		if !ok || k.check == nil {
			continue
		}
		if err := t.ForEach(func(key, value []byte) error { return k.checkEntry(t, key, value) }); err != nil {
			return fmt.Errorf("the %s: %w", k.name, err)
		}
	}
	return nil
}

// open returns the bucket in a file of the present version; ok is false if the file need not have it, and lacks it.
func (k kind) open(tx *layered.Tx) (t tree, ok bool) {
	t = treeOf(tx, k.path[0])
	for _, name := range k.path[1:] {
		t = t.Bucket(name)
	}
	return t, t.Exists() || k.isIn(schemaVersion)
}

// bucketPath is the name of a bucket, with the names of the buckets that contain it.
type bucketPath [][]byte

func (p bucketPath) last() []byte { return p[len(p)-1] }

// overlaps reports whether one of the buckets is the other, or is in it.
func (p bucketPath) overlaps(other bucketPath) bool {
	n := min(len(p), len(other))
	return slices.EqualFunc(p[:n], other[:n], bytes.Equal)
}

func (p bucketPath) find(tx *layered.Tx) tree {
	b := tx.Bucket(p[0])
	for _, name := range p[1:] {
		b = b.Bucket(name)
	}
	return b
}

func (p bucketPath) create(tx *layered.Tx) (err error) {
	b := tx.Top()
	for _, name := range p {
		if b, err = b.CreateBucketIfNotExists(name); err != nil {
			return err
		}
	}
	return nil
}

var errNoBucket = fmt.Errorf("a bucket is missing: %w", errDamaged)

// read finds the bucket without bbolt. It returns errNoBucket if the pages on the way are whole and lack it.
func (p bucketPath) read(f *pages.File, in pages.Tree) (pages.Tree, error) {
	for _, name := range p {
		e, _, _, err := f.Find(in, name)
		if err != nil {
			return pages.Tree{}, err
		}
		if e.Bucket == nil {
			return pages.Tree{}, fmt.Errorf("%q: %w", name, errNoBucket)
		}
		in = *e.Bucket
	}
	return in, nil
}
