package format

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/table"
)

// The names of two kinds of record.
const (
	MessagesName   = "messages"
	DeliveriesName = "webhook deliveries"
)

// Kinds returns a row for each bucket that has records. Creating, copying, checking and salvaging read this table, so
// a new bucket needs only its row here.
func Kinds() []Kind {
	return []Kind{
		{Path: Path{HeadBucket}, since: 1, Name: "values about the store", Role: AboutStore},
		{Path: Path{LogBucket}, since: 1, Name: MessagesName, Role: inLog},
		{Path: Path{MailIndexBucket}, since: 1, Name: "mailboxes", Role: inLog},
		{Path: Path{HookLogBucket}, since: 2, Name: DeliveriesName, Role: inLog},
		{Path: Path{RegistrationBucket}, since: 2, Name: "registered webhooks", Check: CheckRegistration},
		{Path: Path{OwnerBucket}, since: 3, Name: "owners who remove mail", Check: checkOwner},
		{Path: Path{OptionalBucket, NoteBucket}, since: 4, Name: "notes on mail to send on", Role: inLog, Check: CheckNote},
		{Path: Path{OptionalBucket, PolicyBucket}, since: 4, Name: "delivery policies", Check: checkPolicy},
		{Path: Path{OptionalBucket, RowBucket}, since: 6, Name: "rows", Check: checkRow, parts: table.Kinds()},
		{Path: Path{CopiedBucket}, since: 4, Name: "marks on copied mail", Role: DuringTransfer, Check: checkCopied},
		{Path: Path{ShareBucket}, since: 3, Name: "totals of shares", Role: whileClosed, Check: checkShare},
		{Path: Path{ChallengeBucket}, since: 1, Name: "challenges", Role: whileClosed},
	}
}

// Kind is a kind of record, and the bucket that has it. The function Kinds lists them.
type Kind struct {
	Path  Path
	since int    // first version of the file that has it
	Name  string // what messages call these records, in the plural
	Role  role
	parts []table.Kind // the kinds that are counted separately; nil if all records count under name

	// Check returns storage.ErrDamaged if one entry of the bucket, or of a bucket in it, is damaged. It is nil where entries
	// refer to each other.
	Check func(key, value []byte) error
}

// role says how the records of a kind are kept.
type role int

const (
	Standalone     role = iota // each is of use without any other
	inLog                      // they are parts of a log
	AboutStore                 // they describe the file that has them
	DuringTransfer             // only some files have the bucket, and no backup
	whileClosed                // like DuringTransfer; Close writes them for the next Open, which works without them
)

// IsIn reports whether every file of a version has the bucket.
func (k Kind) IsIn(version int) bool {
	return version >= k.since && k.Role != DuringTransfer && k.Role != whileClosed
}

// KindOf returns the kind in the bucket with this name.
func KindOf(bucket []byte) Kind {
	all := Kinds()
	return all[slices.IndexFunc(all, func(k Kind) bool { return bytes.Equal(k.Path.Last(), bucket) })]
}

// Trees returns the buckets that every file of a version has. They have all that a backup needs.
func Trees(version int) (all []Path) {
	for _, k := range Kinds() {
		if k.IsIn(version) {
			all = append(all, k.Path)
		}
	}
	return all
}

// EntryName returns how the log and people call an entry. The key itself must not be shown, because it may contain a DID.
func (k Kind) EntryName(key []byte) string {
	return fmt.Sprintf("entry %08x of the %s", Checksum(key), k.Name)
}

// TallyName returns the name under which the record with this key is counted.
func (k Kind) TallyName(key []byte) string {
	for _, part := range k.parts {
		if part.Has(string(key)) {
			return part.Name
		}
	}
	return k.Name
}

// Tallies returns a tally for each kind that people care about, from the numbers by name.
func Tallies(records map[string]int64) (all []storage.Tally) {
	for _, k := range Kinds() {
		if k.Role != Standalone && k.Role != inLog {
			continue
		}
		if k.parts == nil {
			all = append(all, storage.Tally{Name: k.Name, Records: records[k.Name]})
		}
		for _, part := range k.parts {
			all = append(all, storage.Tally{Name: part.Name, Records: records[part.Name]})
		}
	}
	return all
}

// CheckEntry is Check for an entry of t, which may be a bucket.
func (k Kind) CheckEntry(t layered.Tree, key, value []byte) error {
	if inner := value == nil; inner && k.Role == DuringTransfer {
		return t.Bucket(key).ForEach(k.Check)
	}
	return k.Check(key, value)
}

// CheckEntries returns an error if an entry of any kind is damaged.
func CheckEntries(tx *layered.Tx) error {
	for _, k := range Kinds() {
		t, ok := k.Open(tx)
		if !ok || k.Check == nil {
			continue
		}
		if err := t.ForEach(func(key, value []byte) error { return k.CheckEntry(t, key, value) }); err != nil {
			return fmt.Errorf("the %s: %w", k.Name, err)
		}
	}
	return nil
}

// Open returns the bucket in a file of the present version; ok is false if the file need not have it, and lacks it.
func (k Kind) Open(tx *layered.Tx) (t layered.Tree, ok bool) {
	t = TreeOf(tx, k.Path[0])
	for _, name := range k.Path[1:] {
		t = t.Bucket(name)
	}
	return t, t.Exists() || k.IsIn(Version)
}
