package bolt

import (
	"bytes"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// kind is a kind of record, and the bucket that has it. The table of kinds is in schema.go.
type kind struct {
	path  bucketPath
	since int    // first version of the file that has it
	name  string // for people, in the plural
	role  role
	parts []table.Kind // that are counted apart; nil if all records count under name

	// check returns errDamaged if one entry of the bucket, or of a bucket in it, is damaged.
	check func(key, value []byte) error
	// checkAll takes the place of check where entries refer to each other.
	checkAll func(*checker, kind) error

	// unrecorded means that changes to the bucket are not recorded, so a compaction copies all of it in its last step.
	unrecorded bool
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
func checkEntries(tx *bbolt.Tx) error {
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
func (k kind) open(tx *bbolt.Tx) (t tree, ok bool) {
	t = treeOf(tx, k.path[0])
	for _, name := range k.path[1:] {
		t = t.Bucket(name)
	}
	return t, t.Exists() || k.isIn(schemaVersion)
}
