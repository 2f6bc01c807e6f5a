package journal

import (
	"bytes"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// StoredFacts returns the JSON in the record of a delivery.
func (j *Journal) StoredFacts(t testing.TB, number uint64) string {
	t.Helper()
	var text []byte
	err := j.view(func(tx *bbolt.Tx) (err error) {
		key := numberKey(number)
		text, err = j.cipher.Open(nil, nil, boltfile.TreeOf(tx, logTree).Get(key)[headSize:], key)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// StoreFacts replaces the JSON in the record of a delivery, and leaves the recent results as they are.
func (j *Journal) StoreFacts(t testing.TB, number uint64, text string) {
	t.Helper()
	err := j.update(func(tx *bbolt.Tx) error {
		key, log := numberKey(number), boltfile.TreeOf(tx, logTree)
		return log.Put(key, j.cipher.Seal(bytes.Clone(log.Get(key)[:headSize]), nil, []byte(text), key))
	})
	if err != nil {
		t.Fatal(err)
	}
}

// CutRecord shortens the record of a delivery.
func (j *Journal) CutRecord(number uint64, size int) error {
	return j.update(func(tx *bbolt.Tx) error {
		key, log := numberKey(number), boltfile.TreeOf(tx, logTree)
		return log.Put(key, bytes.Clone(log.Get(key)[:size]))
	})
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
	err = j.view(func(tx *bbolt.Tx) error {
		stats = tx.Bucket(requestTree).Stats()
		return nil
	})
	return stats, err
}
