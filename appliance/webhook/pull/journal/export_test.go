package journal

import (
	"bytes"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// Record returns the record of a delivery.
func (j *Journal) Record(t testing.TB, number uint64) (record []byte) {
	t.Helper()
	err := j.view(func(t trees) error {
		record = bytes.Clone(t.log.get(numberKey(number)))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return record
}

// StoredFacts returns the JSON in the record of a delivery.
func (j *Journal) StoredFacts(t testing.TB, number uint64) string {
	t.Helper()
	text, err := j.cipher.Open(nil, nil, j.Record(t, number)[headSize:], numberKey(number))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// StoreFacts replaces the JSON in the record of a delivery.
func (j *Journal) StoreFacts(t testing.TB, number uint64, text string) {
	t.Helper()
	err := j.commit(func(tx *bbolt.Tx) error {
		key, log := numberKey(number), boltfile.TreeOf(tx, logTree)
		return log.Put(key, j.cipher.Seal(bytes.Clone(log.Get(key)[:headSize]), nil, []byte(text), key))
	})
	if err != nil {
		t.Fatal(err)
	}
}

// CutRecord shortens the record of a delivery.
func (j *Journal) CutRecord(number uint64, size int) error {
	return j.commit(func(tx *bbolt.Tx) error {
		key, log := numberKey(number), boltfile.TreeOf(tx, logTree)
		return log.Put(key, bytes.Clone(log.Get(key)[:size]))
	})
}

// Commit commits the redo log.
func (j *Journal) Commit() error { return j.change(committed, func(trees) error { return nil }) }

// FailRedo makes the next write to the redo log fail.
func (j *Journal) FailRedo() error { return j.redo.file.Close() }

// FailCommits makes each commit that needs more pages fail, or ends that.
func (j *Journal) FailCommits(fail bool) {
	j.db.MaxSize = 0
	if fail {
		j.db.MaxSize = 1
	}
}

// HeadSize is the size of the part of a record that is not encrypted.
const HeadSize = headSize

// WrittenBytes returns the size of the pages that all commits have written.
func (j *Journal) WrittenBytes() int64 {
	stats := j.db.Stats()
	return stats.TxStats.GetPageAlloc()
}

// RequestStats describes the tree of requests.
func (j *Journal) RequestStats() (stats bbolt.BucketStats, err error) {
	err = j.viewFile(func(tx *bbolt.Tx) error {
		stats = tx.Bucket(requestTree).Stats()
		return nil
	})
	return stats, err
}
